// gRPC for Go as a client, and as a control server. peers.py says how they behave.
//
//	peer client|dialer LANE...
//	peer server NAME HOST:PORT|FD
//
// "client" resolves its servers itself, as with dns:///. "dialer" leaves that to its
// dialer, as a plain Dial() does.
package main

import (
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"os"
	"os/signal"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	_ "google.golang.org/grpc/health"
	"google.golang.org/grpc/resolver"
	"google.golang.org/grpc/resolver/manual"
	"google.golang.org/grpc/status"
)

// raw is a codec that passes bytes through.
type raw struct{}

func (raw) Marshal(message interface{}) ([]byte, error) { return *message.(*[]byte), nil }
func (raw) Name() string                                { return "proto" }
func (raw) String() string                              { return "proto" }
func (raw) Unmarshal(bytes []byte, message interface{}) error {
	*message.(*[]byte) = append([]byte{}, bytes...)
	return nil
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func milliseconds(text string) time.Duration {
	n, _ := strconv.Atoi(text)
	return time.Duration(n) * time.Millisecond
}

func dial(resolves bool) *grpc.ClientConn {
	var addresses []resolver.Address
	for _, host := range strings.Split(os.Getenv("HOSTS"), ",") {
		addresses = append(addresses, resolver.Address{Addr: host + ":" + os.Getenv("PORT")})
	}
	options := []grpc.DialOption{grpc.WithInsecure()}
	if ca := os.Getenv("CA"); ca != "" {
		options[0] = grpc.WithTransportCredentials(must(credentials.NewClientTLSFromFile(ca, "localhost")))
	}
	if config := os.Getenv("CONFIG"); config != "" {
		options = append(options, grpc.WithDefaultServiceConfig(config))
	}
	if resolves {
		list := manual.NewBuilderWithScheme("list")
		list.InitialState(resolver.State{Addresses: addresses})
		return must(grpc.Dial("list:///localhost", append(options, grpc.WithResolvers(list))...))
	}
	inTurn := func(context.Context, string) (conn net.Conn, err error) {
		for _, address := range addresses {
			if conn, err = net.Dial("tcp", address.Addr); err == nil {
				break
			}
		}
		return
	}
	return must(grpc.Dial("passthrough:///localhost", append(options, grpc.WithContextDialer(inTurn))...))
}

func runLane(conn *grpc.ClientConn, number int, lane []string, stops <-chan struct{}) {
	request := must(os.ReadFile(lane[1]))
	for {
		var reply []byte
		ctx, cancel := context.WithTimeout(context.Background(), milliseconds(lane[2]))
		err := conn.Invoke(ctx, lane[0], &request, &reply, grpc.ForceCodec(raw{}))
		cancel()
		if err != nil {
			fmt.Printf("%d %d %q\n", number, status.Code(err), err)
		} else if len(reply) == 3 {
			fmt.Printf("%d 0 %s\n", number, reply[2:])
		} else {
			fmt.Printf("%d 0 -\n", number)
		}
		select {
		case <-stops:
			return
		case <-time.After(milliseconds(lane[3])):
		}
	}
}

func client(conn *grpc.ClientConn, lanes []string) {
	var running sync.WaitGroup
	stops := make(chan struct{})
	for number, lane := range lanes {
		running.Add(1)
		go func(number int, lane string) {
			defer running.Done()
			runLane(conn, number, strings.Split(lane, ","), stops)
		}(number, lane)
	}
	must(io.ReadAll(os.Stdin))
	close(stops)
	running.Wait()
}

func server(name, address string) {
	var listener net.Listener
	if fd, err := strconv.Atoi(address); err == nil {
		listener = must(net.FileListener(os.NewFile(uintptr(fd), "")))
	} else {
		listener = must(net.Listen("tcp", address))
	}
	serve := func(_ interface{}, stream grpc.ServerStream) error {
		var job []byte
		if err := stream.RecvMsg(&job); err != nil {
			return err
		}
		if method, _ := grpc.MethodFromServerStream(stream); method == "/work.Worker/Hold" {
			fmt.Println("holding")
			must(io.ReadAll(os.Stdin))
		} else if len(job) >= 5 && job[0] == 1<<3|5 {
			time.Sleep(time.Duration(binary.LittleEndian.Uint32(job[1:])) * time.Millisecond)
		}
		result := []byte("\x0a\x01" + name)
		return stream.SendMsg(&result)
	}
	terminated := make(chan os.Signal, 1)
	signal.Notify(terminated, syscall.SIGTERM)
	running := grpc.NewServer(grpc.CustomCodec(raw{}), grpc.UnknownServiceHandler(serve))
	go running.Serve(listener)
	fmt.Println("listening")
	<-terminated
	time.Sleep(milliseconds(os.Getenv("DELAY_MS")))
	fmt.Println("draining")
	running.GracefulStop()
}

func main() {
	if os.Args[1] == "server" {
		server(os.Args[2], os.Args[3])
	} else {
		client(dial(os.Args[1] == "client"), os.Args[2:])
	}
}
