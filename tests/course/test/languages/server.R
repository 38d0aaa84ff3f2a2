library(stats) # loads only if R has its settings
server <- serverSocket(as.integer(commandArgs(TRUE)[1]))
repeat {
    client <- socketAccept(server, blocking = TRUE, open = "r+b")
    head <- character()
    while (length(line <- readLines(client, 1)) && nzchar(line)) head <- c(head, tolower(line))
    size <- sum(as.integer(sub(".*:", "", grep("^content-length:", head, value = TRUE))))
    readBin(client, "raw", size)
    try(cat("HTTP/1.0 200 OK\r\ncontent-type: text/plain\r\n\r\nhello", file = client))
    close(client)
}
