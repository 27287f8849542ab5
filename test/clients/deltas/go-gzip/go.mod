module sampan.example/go-gzip

go 1.27

require github.com/klauspost/pgzip v1.3.1

require github.com/klauspost/compress v1.21.0 // indirect
