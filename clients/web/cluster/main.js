// The entry point of the cluster's page. Served by the launcher of `make run`, it shows all members and can
// inject faults. Served by a member, it shows that member's view.

/** Return true if this server has the control panel's script. A proxy may send HTML for any path, so check the type. */
async function isLauncher() {
  const response = await fetch("../run/main.js", { method: "HEAD" }).catch(() => undefined);
  return Boolean(response?.ok && response.headers.get("content-type")?.startsWith("text/javascript"));
}

void isLauncher().then(async (launched) => (await (launched ? import("./launched.js") : import("./alone.js"))).open());
