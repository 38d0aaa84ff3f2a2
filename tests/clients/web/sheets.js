// The cases of sheets.json on the "Stock" page. petctl has to pass them too: see ../test_petctl_import.c.
import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";

/** @param {import("playwright-core").Page} page with the field for rows open @param {string} currency the shop's */
export async function sheetsCheck(page, currency) {
  const field = page.getByLabel("Rows, including the header row");
  const sheets = JSON.parse(await readFile(new URL("sheets.json", import.meta.url), "utf8"));
  for (const { currency: own = "EUR", sheet: text, fault, pageFault = fault, warning, minor, description, id } of sheets) {
    if (own !== currency) continue;
    await field.fill(""); // or the previous message could pass for this one
    await field.fill(text);
    if (!pageFault && text.startsWith("id,")) await page.getByLabel("Add as a new pet").check();
    await page.getByText(pageFault ?? "Save 1 row").waitFor();
    assert.equal(await page.getByRole("button", { name: /^Save \d+ row/ }).isVisible(), !pageFault, text);
    if (pageFault) continue;
    if (warning) assert.equal(await page.getByText(warning).count(), 1, text);
    const [request] = await Promise.all([page.waitForRequest("**/AddPet"), page.route("**/AddPet", (route) => route.fulfill({ json: {} }), { times: 1 })
      .then(() => page.getByRole("button", { name: "Save 1 row" }).click())]);
    const { pet } = request.postDataJSON();
    assert.deepEqual([pet.price.minor, pet.description], [String(minor), description], text);
    if (id) assert.equal(pet.id, id, text);
    await page.getByText("1 row saved.").waitFor();
  }
  if (currency !== "JOD") return;
  await field.fill("species;name;price\nhorse;Star;1.200\ncat;Ida;12,5");
  await page.getByText("1.200 may be thousands. Write 1200,").waitFor();
  await page.getByRole("button", { name: "Save 1 row" }).waitFor();
  await field.fill("species;name;price\nhorse;Star;1.200\ncat;Ida;12.5");
  await page.getByRole("button", { name: "Save 2 rows" }).waitFor();
}
