package browser

import "strings"

// The steps of TestConsole that cover formatted and decoded values.

func (c *consoleTest) formattedJSON() {
	const key = "app/values/settings"
	const value = `{"listen":":8443", "id":12345678901234567890,"name":"\u00e9","pool":{"min":2,"max":20}}` + "\n"
	c.cluster.put(key, value)
	c.open("key", key)
	c.shows("#value", "{\n  \"listen\": \":8443\",\n", "    \"max\": 20\n  }\n}")
	c.holds("#save", `e?.ariaDisabled === "true"`)
	c.bothWidths("json")
	c.fill("#value", strings.Replace(c.text("#value"), `"max": 20`, `"max": 30`, 1))
	c.holds("#as-stored", "e?.disabled")
	c.open("key", consoleKey) // the draft keeps its view
	c.open("key", key)
	c.review()
	c.shows("#review", `"min": 2,`, `- "max": 20`, `+ "max": 30`)
	c.bothWidths("json-review")
	c.click("#cancel")
	c.save()
	edited := strings.Replace(value, ":20", ":30", 1)
	c.wantStored(key, edited)
	c.click("#as-stored")
	c.shows("#value", edited)
}

// consoleField encodes a protobuf field of up to 127 bytes.
func consoleField(number byte, parts ...string) string {
	data := strings.Join(parts, "")
	return string([]byte{number<<3 | 2, byte(len(data))}) + data
}

func consoleObject(kind, name string, rest ...string) string {
	f := consoleField
	metadata := f(1, f(1, name), f(3, "default"), f(11, f(1, "app"), f(2, consoleMarkup)))
	return "k8s\x00" + f(1, f(1, "v1"), f(2, kind)) + f(2, metadata, strings.Join(rest, ""))
}

func (c *consoleTest) kubernetesValues() {
	const pod, secret, encrypted = "app/values/pod", "app/values/secret", "app/values/encrypted"
	f := consoleField
	c.cluster.put(pod, consoleObject("Pod", "web-1", f(2, f(2, f(1, "web"), f(2, "registry.example.com/web:1.42")), f(10, "node-3"))))
	c.cluster.put(secret, consoleObject("Secret", "db", f(2, f(1, "password"), f(2, "hunter2")), f(3, "Opaque")))
	c.cluster.put(encrypted, "k8s:enc:aescbc:v1:key1:\x00\xff")
	c.open("folder", "app/values/")
	c.shows("#changes", "Encrypted by Kubernetes", "Pod default/web-1", "Secret default/db")

	c.open("key", pod)
	c.shows("#object", "kind: Pod", "name: web-1", "labels", "app: "+consoleMarkup, "2: registry.example.com/web:1.42", "10: node-3")
	c.holds("#value, #save", "!e")
	c.bothWidths("kubernetes")
	c.click("#object [aria-expanded=true]")
	c.holds("#object", `!e.innerText.includes("web-1") && e.innerText.includes("node-3")`)
	c.click("#as-stored")
	c.shows("#value", `k8s\x00`)

	c.open("key", secret)
	c.shows("#object", "password: hidden", "type: Opaque")
	c.holds("body", `!e.innerText.includes("hunter2") && !e.querySelector("#as-stored") && !e.querySelector("#value").checkVisibility()`)
	c.bothWidths("secret")
	c.click("#reveal")
	c.shows("#object", "password: hunter2")
	c.click("#as-stored")
	c.click("#reveal")
	c.holds("#value", "!e")
	c.click("#to-history")
	c.shows("#history", "password: (hidden)")

	c.open("key", encrypted)
	c.shows("#summary", "Encrypted by Kubernetes (provider aescbc, name key1)")
	c.cluster.put(encrypted, "k8s\x00\x0a\x7f")
	c.shows("#value", `k8s\x00`)
	c.resize(1200, 720, "light")
}
