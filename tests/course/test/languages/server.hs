{-# LANGUAGE OverloadedStrings #-}
import Control.Monad (forever)
import Network.Socket
import Network.Socket.ByteString (recv, sendAll)
import System.Environment (getArgs)
import System.IO.Error (tryIOError)

main :: IO ()
main = do
  [port] <- getArgs
  server <- socket AF_INET Stream defaultProtocol
  setSocketOption server ReuseAddr 1
  bind server (SockAddrInet (read port) (tupleToHostAddress (127, 0, 0, 1)))
  listen server 16
  forever $ tryIOError $ do
    (client, _) <- accept server
    _ <- recv client 65536
    sendAll client "HTTP/1.0 200 OK\r\ncontent-type: text/plain\r\n\r\nhello"
    gracefulClose client 1000
