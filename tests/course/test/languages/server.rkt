#lang racket/base
(require racket/port racket/tcp)

(define server (tcp-listen (string->number (vector-ref (current-command-line-arguments) 0)) 16 #t "127.0.0.1"))
(let loop ()
  (define-values (in out) (tcp-accept server))
  (with-handlers ([exn:fail:network? void])
    (display "HTTP/1.0 200 OK\r\ncontent-type: text/plain\r\n\r\nhello" out)
    (close-output-port out)
    (port->bytes in))
  (close-input-port in)
  (loop))
