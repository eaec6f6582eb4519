// The search of the built book leads from a pasted message to its page. Usage: node tests/book-search.cjs DIRECTORY
const assert = require("node:assert");
const fs = require("node:fs");
const path = require("node:path");

// mdBook puts a hash into the name of each script.
function load(folder, prefix) {
    const directory = path.resolve(process.argv[2], folder);
    return require(path.join(directory, fs.readdirSync(directory).find((name) => name.startsWith(prefix))));
}

globalThis.window = { search: {} };
globalThis.elasticlunr = load(".", "elasticlunr");
load(".", "searchindex");
load("theme", "ranking");
const index = elasticlunr.Index.load(window.search.index);

for (const [query, page] of [
    ["sn7: it has refused the credentials: check the listed user and password", "add-hosts.html"],
    ["sitectl: this opens paths that are closed; agree with --allow-openings", "rollouts.html"],
    ["instance `mail` is protected: first set its `protected` to false", "instances.html"],
    ["sitectl: VPC `blue` is used by instance `web-2`", "networks.html"],
    ["sitectl: tenant `globex` may have 1 hosts of type `gpu-8`, has 1, and asks for 1", "instances.html"],
    ["sitectl: a viewer may not call /site.Site/PutReport", "access.html"],
    ["has an instance of acme, which this can interrupt", "service.html"],
    ["open port firewall", "networks.html"],
    ["read-only user", "access.html"],
    ["who deleted", "access.html"],
    ["capacity available hosts", "capacity.html"],
    ["counterexample", "invariants.html"],
    ["BgpPeeringTor", "alerts.html"],
    ["`BgpPeeringTor`", "alerts.html"],
]) {
    const [first] = index.search(query, window.search.search_options);
    assert.strictEqual(window.search.doc_urls[first.ref].split("#")[0], page, query);
}
