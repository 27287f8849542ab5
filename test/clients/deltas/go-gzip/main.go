// Compresses its input as Docker and BuildKit do (gzip), or as podman and buildah do (pgzip).
//
//	go-gzip gzip|pgzip LEVEL INPUT OUTPUT
package main

import (
	"compress/gzip"
	"io"
	"log"
	"os"
	"strconv"

	"github.com/klauspost/pgzip"
)

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func main() {
	level := must(strconv.Atoi(os.Args[2]))
	input, output := must(os.Open(os.Args[3])), must(os.Create(os.Args[4]))
	var writer io.WriteCloser
	if os.Args[1] == "pgzip" {
		writer = must(pgzip.NewWriterLevel(output, level))
	} else {
		writer = must(gzip.NewWriterLevel(output, level))
	}
	must(io.Copy(writer, input))
	must(0, writer.Close())
	must(0, output.Close())
}
