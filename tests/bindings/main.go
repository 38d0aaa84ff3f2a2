// Uses liblab through cgo. languages.py runs this.
//
//	main ADDRESS [CRL]    call Echo with PEM texts, and print the code and the reply or error
package main

// #cgo CFLAGS: -Igen
// #cgo LDFLAGS: -L. -llab
// #cgo pkg-config: rpcrt
// #include <stdlib.h>
// #include <lab.client.h>
import "C"

import (
	"fmt"
	"log"
	"os"
	"runtime"
)

func read(path string) *C.char {
	text, err := os.ReadFile(path)
	if err != nil {
		log.Fatal(err)
	}
	return C.CString(string(text))
}

func main() {
	runtime.LockOSThread() // for rpcrt_last_error()

	// cgo rejects a Go pointer inside a struct, so this one is in C's memory.
	tls := (*C.struct_rpcrt_tls)(C.calloc(1, C.sizeof_struct_rpcrt_tls))
	tls.ca_pem, tls.cert_pem, tls.key_pem = read("ca.pem"), read("client.pem"), read("client.key")
	if len(os.Args) > 2 {
		tls.crl_pem = read(os.Args[2])
	}
	options := C.struct_rpcrt_channel_options{tls: tls}
	var channel *C.struct_rpcrt_channel
	var call *C.struct_rpcrt_call
	if C.rpcrt_channel_new(C.CString(os.Args[1]), &options, &channel) != C.RPCRT_OK ||
		C.rpcrt_call_new(channel, 60000, &call) != C.RPCRT_OK {
		log.Fatal(C.GoString(C.rpcrt_last_error()))
	}
	defer C.rpcrt_channel_free(channel)
	defer C.rpcrt_call_free(call)

	var note C.Lab__Note
	var reply *C.Lab__Note
	C.lab__note__init(&note)
	note.text = C.CString("hello")
	if code := C.lab_lab_echo(call, &note, &reply); code == C.RPCRT_OK {
		fmt.Println(code, C.GoString(reply.text))
	} else {
		fmt.Println(code, C.GoString(C.rpcrt_call_message(call)))
	}
}
