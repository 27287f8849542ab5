registry: {enabled: false}
kv: {enabled: true}
