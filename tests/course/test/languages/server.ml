let greet input output =
  output_string output "HTTP/1.0 200 OK\r\ncontent-type: text/plain\r\n\r\nhello";
  flush output;
  Unix.shutdown (Unix.descr_of_out_channel output) Unix.SHUTDOWN_SEND;
  try while true do ignore (input_char input) done with End_of_file | Sys_error _ -> ()

let () = Unix.establish_server greet (Unix.ADDR_INET (Unix.inet_addr_loopback, int_of_string Sys.argv.(1)))
