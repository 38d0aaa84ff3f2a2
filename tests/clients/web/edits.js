// The staff's screens store what was meant, or stop.
import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { after, describe, test } from "node:test";
import { addPet, browser, call, enterStaff, pricesOf, removePet, sell, SHOP, staffTab, updatePet, visitor } from "./browser.js";

/** @typedef {import("playwright-core").Page} Page */

after(() => browser.close());

/** @param {Page} page @param {string} name @param {string} species @param {string} price */
async function submitPet(page, name, species, price) {
  await page.getByLabel("Name").fill(name);
  await page.getByLabel("Species").fill(species);
  await page.getByLabel("Price").fill(price);
  await page.getByRole("button", { name: "Add pet" }).click();
}

/** @param {Page} page */
async function choosePhoto(page) {
  await page.getByLabel("Choose a photo").setInputFiles({ name: "photo.png", mimeType: "image/png", buffer: await page.screenshot() });
  await page.locator("canvas").waitFor();
}

describe("staff edit pets", { concurrency: 3 }, () => {
  test("a pasted row puts a sold or removed pet on sale only if its box is ticked", async () => {
    const [sold, removed] = await Promise.all(["Dandelion", "Clover"].map((name) => addPet({ name, species: "pika" })));
    await Promise.all([sell(sold.id), removePet(removed.id)]);
    const page = await staffTab("?screen=stock&text=pika"), field = page.getByLabel("Rows, including the header row");
    const save = async () => {
      await page.getByRole("button", { name: "Save 1 row" }).click();
      await page.getByText("1 row saved.").waitFor();
      await page.locator(".stock [inert]").waitFor({ state: "detached" });
    };
    /** @type {string[]} */
    const listed = [];
    page.on("request", (request) => request.url().endsWith("/ListPets") && listed.push(request.postDataJSON().text));
    await page.getByText("Paste from a spreadsheet").click();
    await field.fill(`id,species,name,price\n,pika,Dandelion,49\n${removed.id},pika,Clover,12\n,pika,Thistle,5`);
    await page.getByText("2 rows won’t be saved unless ticked.").waitFor();
    await page.getByText("Already sold").waitFor();
    await save();
    assert.deepEqual(await pricesOf("pika"), ["Thistle 500"]);
    assert.deepEqual(new Set(listed), new Set(["pika", "Dandelion", "Thistle"]), "a few rows need no list of all pets");
    await page.getByLabel("Add as a new pet").check();
    await save();
    assert.deepEqual(await pricesOf("pika"), ["Clover 1200", "Thistle 500"]);

    // This row has the id that the sold Thistle got from the same cells.
    await sell((await call("ListPets", { species: "pika", text: "Thistle" })).pets[0].id);
    await field.fill("species,name,price\npika,Thistle,5");
    await page.getByText("1 row won’t be saved unless ticked.").waitFor();
    await page.getByLabel("Add as another pet").check();
    await save();
    assert.deepEqual(await pricesOf("pika"), ["Clover 1200", "Thistle 500"]);
    await field.fill("species,name,price\npika,Thistle,5\n");
    await page.getByText("Already in the shop").waitFor();
    await field.fill("species,name,price\npika,Thistle,6");
    await save();
    await field.fill("species,name,price\npika,Thistle,5"); // the sold pet's row must not reprice its namesake
    await page.getByText("To change the other pet with this name").waitFor();
    await page.getByText("1 row won’t be saved unless ticked.").waitFor();
    await field.fill(`species,name,price\npika,Dandelion,49\n${"pika,Pip,1\n".repeat(9)}`); // too many rows to search for each
    await page.getByText("1 row won’t be saved unless ticked.").waitFor();
    await page.getByRole("button", { name: "Save 9 rows" }).waitFor();
    await page.context().close();
  });

  test("every field reads a price as petctl does", async () => {
    /** @type {[string, string, number | null][]} */
    const cases = JSON.parse(await readFile(new URL("prices.json", import.meta.url), "utf8"));
    await addPet({ name: "Edda", species: "eland" });
    const page = await staffTab("?screen=staff"), refusal = page.getByText("Enter an amount such as");
    assert.deepEqual(await page.evaluate(async (all) => {
      const { minorOf } = await import(new URL("page.js", location.href).href);
      return all.map(([currency, text]) => [currency, text, minorOf(text, currency) || null]);
    }, cases), cases);
    await submitPet(page, "Emil", "eland", "13€50");
    await refusal.waitFor();

    await page.goto(`${SHOP}?screen=stock&text=eland`);
    const price = page.getByLabel("Price of Edda"), saved = page.getByText("Saved", { exact: true });
    await price.fill("380,50 EUR");
    await price.press("Enter");
    await saved.waitFor();
    await price.fill("380 50");
    await price.press("Enter");
    await refusal.waitFor();
    assert.equal(await page.locator(".stock [role=status]").innerText(), "Not saved");
    await price.press("Escape");
    await saved.waitFor();
    assert.deepEqual(await pricesOf("eland"), ["Edda 38050"]);

    await page.goto(`${SHOP}?max=380+50`);
    await refusal.waitFor();
    await page.getByLabel("Maximum price").fill("1,000");
    await page.getByText("Did you mean 1000?").waitFor();
    await page.context().close();
  });

  test("after a lost photo or reply, the next pet doesn't overwrite the last", async () => {
    const page = await staffTab("?screen=staff");
    await choosePhoto(page);
    await page.route("**/SetPicture", (route) => route.abort());
    await submitPet(page, "Gina", "gaur", "1");
    await page.getByText("The photo of Gina may not have been saved.").waitFor();
    await page.getByText("Gina has been added.").waitFor();
    assert.equal(await page.locator("canvas").count(), 0);
    await page.route("**/AddPet", (route) => route.fetch().then(() => route.abort()), { times: 1 });
    await submitPet(page, "Gus", "gaur", "2");
    await page.getByText("this won’t create a duplicate.").waitFor();
    await submitPet(page, "Gwen", "gaur", "3");
    await page.getByText("Your earlier attempt added Gus for €2.00").waitFor();
    assert.deepEqual(await pricesOf("gaur"), ["Gina 100", "Gus 200"]);
    await page.getByRole("button", { name: "Add pet" }).click();
    await page.getByText("Gwen has been added.").waitFor();
    assert.deepEqual(await pricesOf("gaur"), ["Gina 100", "Gus 200", "Gwen 300"]);
    await page.context().close();
  });

  test("a price that is typed is sent, although the page showed it already", async () => {
    const { id } = await addPet({ name: "Kira", species: "kudu" });
    const [stock, form] = await Promise.all([staffTab("?screen=stock&text=kudu"), staffTab(`?screen=staff&id=${id}`)]);
    const price = stock.getByLabel("Price of Kira");
    await Promise.all([price.waitFor(), form.getByLabel("Price").waitFor()]);
    for (const [text, key] of [["12", "Enter"], ["12.00", "Tab"]]) {
      await updatePet(id, "100");
      await price.selectText();
      await price.pressSequentially(text);
      await Promise.all([stock.waitForResponse("**/UpdatePet"), price.press(key)]);
      assert.deepEqual(await pricesOf("kudu"), ["Kira 1200"]);
    }
    await updatePet(id, "100");
    await form.getByLabel("Price").fill("12");
    await form.getByRole("button", { name: "Save" }).click();
    await form.getByRole("link", { name: "Edit" }).waitFor();
    assert.deepEqual(await pricesOf("kudu"), ["Kira 1200"]);
    await Promise.all([stock.context().close(), form.context().close()]);
  });

  test("a new pet's form takes the same photo twice, and outlasts the session", async () => {
    const page = await visitor(), link = page.getByRole("link", { name: "Add a pet" });
    await enterStaff(page);
    await link.click();
    await choosePhoto(page);
    await page.getByRole("button", { name: "Try another drawing" }).click();
    assert.equal(await page.getByLabel("Choose a photo").inputValue(), "");
    await choosePhoto(page);
    await call("Logout", {}, JSON.parse(await page.evaluate(() => sessionStorage.getItem("pet-shop-session") ?? "")).token);
    await submitPet(page, "Nia", "nyala", "4");
    await page.locator("#staff-error").getByText("Your session has expired.").waitFor();
    await enterStaff(page);
    await page.getByLabel("Password").waitFor({ state: "detached" });
    await link.click();
    await page.locator("canvas").waitFor();
    assert.equal(await page.locator(".error:visible").count(), 0);
    await page.getByRole("button", { name: "Add pet" }).click();
    await page.getByText("Nia has been added.").waitFor();
    const [{ id }] = (await call("ListPets", { species: "nyala" })).pets;
    assert.equal((await call("GetPicture", { petId: id })).contentType, "image/jpeg");
    await page.context().close();
  });
});
