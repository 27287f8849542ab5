// Public API of the agent's HTTP proxy.

export { type Interceptor, openInterceptor } from "./interceptor.ts";
export { createProxy, type HttpProxy, type ProxyOptions } from "./proxy.ts";
