using System;
using System.IO;
using System.Net;
using System.Text;
using System.Threading;

class Server {
    // Fetch the greeting with a call to this server, since a shop needs a client too.
    static void Main(string[] args) {
        string address = "http://127.0.0.1:" + args[0] + "/";
        var listener = new HttpListener();
        listener.Prefixes.Add(address);
        listener.Start();
        while (true) {
            ThreadPool.QueueUserWorkItem(each => {
                var context = (HttpListenerContext)each;
                new StreamReader(context.Request.InputStream).ReadToEnd();
                string text = context.Request.HttpMethod == "GET" ? "hello" : new WebClient().DownloadString(address);
                context.Response.ContentType = "text/plain";
                context.Response.Close(Encoding.UTF8.GetBytes(text), true);
            }, listener.GetContext());
        }
    }
}
