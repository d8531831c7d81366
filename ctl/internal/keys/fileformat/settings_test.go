package fileformat

import (
	"fmt"
	"strings"
	"testing"

	"github.com/pelletier/go-toml/v2"
)

type namedFile struct{ name, text, want string }

var goodSettings = []namedFile{
	{"a.properties", "db.password: abc #1\nmsg: caf\\u00e9 \\ud83d\\ude00 é\n", "db.password=abc #1 msg=café 😀 é"},
	{"a.properties", "# c \\\n! c\na = ${b} \nb 'x'\nc\nd\\ \\:e=\\t\\\\u\nf==\n", `a="${b} " b='x' c="" d :e="\t\\u" f==`},
	{"a.properties", "li\\\n  st=a,\\\n   #b,\\\n\nz=\\\\\ny=1\\", `list=a,#b, z=\ y=1`},
	{"A.PROPERTIES", "# head\n#---\n\n#---\na=1\n# note\nb=2\n #---\n#----\na=1\n#---\n", "a=1 b=2"},
	{".env", "# db\nHOST=db1\n\nexport PORT = 010 # note\nEMPTY=\nNONE= # note\nOLD: x\n", `HOST=db1 PORT=010 EMPTY="" NONE="" OLD=x`},
	{"dir/.env.local", `A=pa$$w#1` + "\n" + `B="${A} \$A \"\\\d\n" # c` + "\n" + `C='$A\n #'` + "\n" + `D={"a":"b"}`, `A=pa$$w#1 B="${A} $A \"\\\\d\n" C=$A\n # D={"a":"b"}`},
	{"prod.env", "AUTH=\"Authorization: Bearer abc\"\nPEM=\"a\n#b\nc=\"\nA:B=#fff\n", `AUTH=Authorization: Bearer abc PEM="a\n#b\nc=" A:B=#fff`},
	{"a.toml", "n = 1_000\nx = 0xFF\nf = 1.10\ne = +1e03\ni = -inf\nt = true\nd = 1979-05-27 07:32:00.500-07:00\n", "n=1_000 x=0xFF f=1.10 e=+1e03 i=-inf t=true d=1979-05-27 07:32:00.500-07:00"},
	{"a.toml", "s = \"\\u00e9 $X\" # c\nl = 'C:\\n'\nm = \"\"\"\na\nb\"\"\"\n\"<<\" = 1\n", `s=é $X l=C:\n m="a\nb" <<=1`},
	{"a.toml", "[a.b]\nc.d = [1, {e = 2}, []]\n[a]\n'x.y' = 3\n[[s]]\nn = 1\n[s.t]\n[[s]]\nn = 2\n", "a/b/c/d/0=1 a/b/c/d/1/e=2 a/b/c/d/2=[] a/x.y=3 s/0/n=1 s/0/t={} s/1/n=2"},
	{"prod.env", exportHead + "- {key: p/a, value: x}\nrevision: 2\n", "p/a=x"},
	{"a.properties", `{"a": {"b": 1}}`, "a/b=1"},
	{".env", "A=Server=x;UID=y;\nB=-Xmx1g -Da=b\nC=http://x?a=1&B=2\nD='1; export E=2'\n", "A=Server=x;UID=y; B=-Xmx1g -Da=b C=http://x?a=1&B=2 D=1; export E=2"},
	{"a.properties", "a=x=1,\\\ny=2\nb=C:\\\\d\\\\\nc=u?\\\n  v=1\n", `a=x=1,y=2 b=C:\d\ c=u?v=1`},
	{"a.yaml", "a:\n  -5\nb:\n  YQ==\nc: -x\nd: #note\n  e: x=1\nf: # note\ng:\n  a text that is\n  wrapped\n", `a=-5 b=YQ== c=-x d/e=x=1 f="" g=a text that is wrapped`},
	{"a.yaml", "---\n\ufeffa: x\ufeffy\nb: \"\ufeff\"\n", `a="x\ufeffy" b="\ufeff"`},
	{"a.yaml", "# c\n\ufeff# d\n--- # e\n\n\ufeff# f\na: 1\n", "a=1"},
	{"a.yaml", "a: \"x\n  b: 2\"\nc: 'x\ny'\nd: \"a:\\nb: 1\"\ne: \"C:\\\\new\"\nf: 'C:\\new'\n", `a=x b: 2 c=x y d="a:\nb: 1" e=C:\new f=C:\new`},
	{"a.yaml", "revision: 1\nkeys: [a]\n", "revision=1 keys/0=a"},
	{"a.yaml", "name: n\nkeys: [{key: a, value: b}]\nrevision: 1\n", "name=n keys/0/key=a keys/0/value=b revision=1"},
	{"a.yaml", exportHead + "- {key: p/a, value: \"C:\\new\"}\nrevision: 2\n", `p/a="C:\new"`},
	{".env", "K=\"-----BEGIN K-----\nProc-Type: 4\nYWI=\nYQ==\n-----END K-----\"\n", `K="-----BEGIN K-----\nProc-Type: 4\nYWI=\nYQ==\n-----END K-----"`},
	{".env", "J='{\n\"a\": \"b=c\"\n}'\nS=\"x\n  a=1\"\nN=\"x\\nB=2\"\n", `J="{\n\"a\": \"b=c\"\n}" S="x\n  a=1" N="x\nB=2"`},
	{".env", "A=it's # don't\nB=[1] # (a) \"b\"\nC='C:\\new'\nD=C:\\new\nE=\"C:\\\\new\"\n", `A=it's B=[1] C=C:\new D=C:\new E=C:\new`},
	{"a.properties", `a=\:\=\ \#\!\"\\d` + "\n[b]=1\nc=[d]\ne=---\n", `a=:= #!"\d [b]=1 c=[d] e=---`},
	{"a.yaml", "a: {b: , \"c\":1, d: [e, f], ? g,}\ns: !!set {x, y}\nl: [a, #note\n  #b,\n  'c'] #d\n", `a/b="" a/c=1 a/d/0=e a/d/1=f a/g="" s/x="" s/y="" l/0=a l/1=c`},
	{"a.yaml", "l:\n- a text that is\n  wrapped\nm: A\n  text that is also\n  wrapped\n", "l/0=a text that is wrapped m=A text that is also wrapped"},
	{".env", "A=\"x\" #1\nB=x # 1\nC=\"x\"# note\n", "A=x B=x C=x"},
	{"a.properties.bak", "a: x #y\n", "a=x #y"},
	{"a.properties", "l=\\\na=1,\\\nb=2\n", "l=a=1,b=2"},
	{"a.toml", "l = '''\nC:\\x\nD'''\n", `l="C:\\x\nD"`},
	{"a.yaml", "s: |\n  echo hi\nt: 5\nenv:\n  - name: x\n", `s="echo hi\n" t=5 env/0/name=x`},
	{"a.yaml", "a: |-\n  x\nb: >-\n  y\nc: \"\\/\"\n", "a=x b=y c=/"},
	{".env", "GREETING='Let\\'s go'\nPORT=1\n", "GREETING=Let's go PORT=1"},
	{".env", `A='C:\dir\' # c` + "\n" + `B='\'x\\\''` + "\n" + `C='\\'`, `A=C:\dir\ B='x\\' C=\\`},
	{".env", "FLAGS=--verbose level=2\nA=-e B=1\nC=run n=1\n", "FLAGS=--verbose level=2 A=-e B=1 C=run n=1"},
	{".env", "A:1\nB : 2\nC:\nexport A\n", `A=1 B=2 C=""`},
	{"env.example", "PORT=8080\nHOST=db1\n", "PORT=8080 HOST=db1"},
	{"dir/.env-prod", "# c\n\nexport A=1\n", "A=1"},
	{"env.example", "db:\n  host: a=b\n", "db/host=a=b"},
	{".env.yaml", "a: {b: 1}\n", "a/b=1"},
	{"a.yaml", "url:\n  https://x\njdbc:\n  jdbc:h2:mem\nat:\n  12:30\nl:\n- redis:7\n- [db:1]\nq:\n  'a:b'\nA:B: c:d\ncn=x: y\n", "url=https://x jdbc=jdbc:h2:mem at=12:30 l/0=redis:7 l/1/0=db:1 q=a:b A:B=c:d cn=x=y"},
}

var badSettings = []namedFile{
	{"a.properties", "a=1\nb=C:\\users\n", `line 2: \u is not followed`},
	{"a.properties", "a=\\ud83d\n", "line 1: the entry has half"},
	{"a.properties", "a=\\\n1\n=2\n", "line 3: the key is empty"},
	{"a.properties", "a=é\nb=\xe9\n", "line 2, column 3: the text is not UTF-8"},
	{"a.properties", "a=caf\xe9\n", "line 1, column 6: the text is not UTF-8"},
	{"a.properties", "a=1\n\ufeffb=2\n", "line 2, column 1: a byte-order mark"},
	{"a.properties", "a=1\ufeffb=2\n", "line 1, column 4: a byte-order mark"},
	{".env", "A=1\ufeffB=2\n", "line 1, column 4: a byte-order mark"},
	{".env", "A=1\n\ufeffB=2\n", "line 2, column 1: a byte-order mark"},
	{"a.properties", "a=1\n#--- \nspring.config.activate.on-profile=dev\n!---\nb=1\n", "3 documents: 1 (line 1), 2 (line 3, profile dev), 3 (line 5)"},
	{"a.yaml", "\ufeffa: 1\n\ufeffb: 2\n", "line 2, column 1: a byte-order mark"},
	{"a.yaml", "a: |\n  x\n\ufeff# c\nb: 2\n", "line 3, column 1: a byte-order mark"},
	{"a.yaml", "v: @project.version@\n", "put it in single quotes"},
	{"a.yaml", "a: 1\n\ufeff---\nb: 2\n", "has 2 documents"},
	{"a.toml", "\ufeffa = 1\n\ufeffb = 2\n", "line 2, column 1: invalid TOML: unexpected character '\\ufeff'"},
	{"a.json", "\ufeff{\"a\": 1}\n\ufeff{\"b\": 2}\n", "line 2, column 1: invalid JSON: unexpected character '\\ufeff'"},
	{"a.yaml", "keys:\n- {key: p/a, value_base64: /w==}\nrevision: 2\n", "an export that lacks its first line"},
	{".env", "# none\n", "has no keys"},
	{".env", "A='\n'\nB 1\n", "line 3: expected NAME=value"},
	{".env", "db:\n  host: x\n", "line 1: expected NAME=value"},
	{".env", "A=\"x\nB=1\n", "line 1: the value of A has no closing quote"},
	{".env", "A\nB\n", "line 1: the file has only names"},
	{".env", "A=\nhttp://db\n", "line 2: expected NAME=value"},
	{".env", "A='it's'\n", "line 1: the value of A continues after"},
	{".env", "A=\xe9\n", "is not UTF-8"},
	{"a.toml", "a = 1\n\na = 2\n", "line 3, column 1: duplicate key a, first defined at line 1"},
	{"a.toml", "[a]\n[a]\n", "line 2, column 2: duplicate key a"},
	{"a.toml", "a = {b = 1}\na.c = 2\n", "line 2, column 1: duplicate key a"},
	{"a.toml", "a = [1]\n[[a]]\n", "line 2, column 3: duplicate key a"},
	{"a.toml", "a = 1\nb = 2026-02-30\n", "line 2, column 5: invalid TOML"},
	{"a.toml", "a = 1\nb = x\n", "line 2, column 5: invalid TOML"},
	{"a.toml", "a =\u00a01\n", "line 1, column 4: invalid TOML: unexpected character '\\u00a0' (U+00A0)"},
	{"a.toml", "a = [", "line 1, column"},
	{"a.toml", "a = " + strings.Repeat("[", 99) + strings.Repeat("]", 99), "deeper than 64 levels"},
}

func (c namedFile) parse(text string) (*File, error) {
	return Parse([]byte(text), Options{Name: c.name, Separator: "/"})
}

func TestSettingsFiles(t *testing.T) {
	for _, c := range goodSettings {
		for how, text := range saved(c.text) {
			if f, err := c.parse(text); err != nil {
				t.Errorf("%q, %s: %v", c.text, how, err)
			} else if got := listed(f); got != c.want || len(f.Warnings) > 0 {
				t.Errorf("%q, %s:\n got %s %v\nwant %s", c.text, how, got, f.Warnings, c.want)
			}
		}
	}
	for _, c := range badSettings {
		if _, err := c.parse(c.text); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%q: got %v, want %s", c.text, err, c.want)
		}
	}
}

func TestWarnings(t *testing.T) {
	for _, c := range []struct {
		namedFile
		warning   string
		losesKeys bool
	}{
		{namedFile{"a.properties", "hosts=a,\n  b\n", `hosts=a, b=""`}, "line 2: the line is read as a new entry", true},
		{namedFile{"a.properties", "; old=1\n", ";=old=1"}, "line 1: the line is read as an entry", false},
		{namedFile{"", "pw: {PASSWORD}\n", `pw/PASSWORD=""`}, "line 1, column 6: PASSWORD is read as a name without a value", true},
		{namedFile{"a.properties", "export A=1\n", "export=A=1"}, "line 1: export is read as the name", true},
		{namedFile{"a.properties", "a=x\\ \n  y\n", `a="x " y=""`}, "line 1: a space follows the backslash", true},
		{namedFile{".env", "A=`x # y`\n", "A=`x"}, "line 1: the value of A keeps its backticks", false},
		{namedFile{".env", "A=“x”\n", "A=“x”"}, "line 1: the value of A keeps its typographic quotes", false},
		{namedFile{"", "db:\n  host:db1\n  port:5432\n", "db=host:db1 port:5432"}, "line 2, column 3: host is read as a part", true},
		{namedFile{"", "db:\n  主机： db1\n", "db=主机： db1"}, "line 2, column 3: 主机 is read", true},
		{namedFile{"", "db:\n- host:db1\n  name:a b\n", "db/0=host:db1 name:a b"}, "line 3, column 3: name is read", true},
		{namedFile{"", "host: db1\n port:1\n", "host=db1 port:1"}, "line 2, column 2: port is read", true},
		{namedFile{"", "db: {a: [b], port:1}\n", `db/a/0=b db/port:1=""`}, "line 1, column 14: port is read", true},
		{namedFile{"", "db:\n  host=h\n  port=5\n", "db=host=h port=5"}, "line 2, column 3: host=h is read as text", true},
		{namedFile{"", "db:\n  host = h\n", "db=host = h"}, "line 2, column 3: host = h is read as text", true},
		{namedFile{"", "host: h\n  port=5\n", "host=h port=5"}, "line 2, column 3: port=5 is read as text", true},
		{namedFile{"", "db: {port=5}\n", `db/port=5=""`}, "line 1, column 6: port=5 is read as text", true},
		{namedFile{"", "l:\n  -a\n  -b\n", "l=-a -b"}, "line 2, column 3: -a is read as text", true},
		{namedFile{"", "l:\n- a\n  - b\n", "l/0=a - b"}, "line 3, column 3: - b is read as text", true},
		{namedFile{"", "db:\n  host h\n\n  port 5\n", `db="host h\nport 5"`}, "line 4, column 3: port 5 is read as text", true},
		{namedFile{"", "a: 1\nq: #fff\n", `a=1 q=""`}, "line 2, column 1: the value of q is empty, because # starts a comment", false},
		{namedFile{"", "l:\n- #fff\n", `l/0=""`}, "the value of l/0 is empty, because # starts a comment", false},
		{namedFile{"a.properties", "dir=logs\\\nport=1\n", "dir=logsport=1"}, "line 1: the backslash at the end joins line 2", true},
		{namedFile{"a.properties", "l=a,\\\n  b,\\\nport=1\n", "l=a,b,port=1"}, "line 2: the backslash at the end joins line 3", true},
		{namedFile{"a.properties", "l=a=1,\\\n  b=2,\\\nport=1\n", "l=a=1,b=2,port=1"}, "line 2: the backslash at the end joins line 3", true},
		{namedFile{"a.properties", "l=a,b,\\\nport=1\n", "l=a,b,port=1"}, "line 1: the backslash at the end joins line 2", true},
		{namedFile{"a.properties", "a=1\n# prod\n#---\nb=2\n", "a=1 b=2"}, "line 3: #--- directly after a comment", false},
		{namedFile{"a.properties", "dir=C:\\data\n", "dir=C:data"}, "line 1: the value looks like a Windows path", false},
		{namedFile{".env", "A=one\\\ntwo=2\n", `A=one\ two=2`}, "line 1: the value of A has a backslash at the end of a line", false},
		{namedFile{".env", "A=\"one\\\ntwo\"", `A="one\\\ntwo"`}, "line 1: the value of A has a backslash at the end of a line", false},
		{namedFile{".env", "export A=1; export B=2\n", "A=1; export B=2"}, "line 1: the value of A includes the assignment to B", true},
		{namedFile{".env", "a=1 b=2\n", "a=1 b=2"}, "the assignment to b", true},
		{namedFile{".env", "A=-1 B=2\n", "A=-1 B=2"}, "the assignment to B", true},
		{namedFile{".env", "PORT=1\nDEBUG\n", "PORT=1"}, "line 2: DEBUG has no value", false},
		{namedFile{".env", "[db]\nPORT=1\n", "PORT=1"}, "line 1: [db] is skipped", true},
		{namedFile{".env", "A=1;B=2\n", "A=1;B=2"}, "the assignment to B", true},
		{namedFile{".env", "export A=1;\n", "A=1;"}, "the value of A ends with a semicolon", false},
		{namedFile{"", "password: &x9Tq\n", `password=""`}, "& starts an anchor", false},
		{namedFile{"", "A=\"x: y\"\n", `A="x=y"`}, "pass --format env", false},
		{namedFile{"a.properties", "db:\n  host: x\n", `db="" host=x`}, "line 2: the line is indented as in YAML", true},
		{namedFile{"a.properties", "host：x\n", `host：x=""`}, "line 1: the name host：x has a full-width sign", true},
		{namedFile{"a.properties", "a=1\nb=2\na=3\n", "a=3 b=2"}, "line 3: this value of a replaces the value at line 1", false},
		{namedFile{".env", "A=\"abc\nB=2\nD=15\"\n", `A="abc\nB=2\nD=15"`}, "line 1: the quoted value of A includes the line that assigns B", true},
		{namedFile{".env", "A=\"abc\nB=\"\n", `A="abc\nB="`}, "includes the line that assigns B", true},
		{namedFile{"a.toml", "a = '''x\nb = '''\n", `a="x\nb = "`}, "the string includes the line that assigns b", true},
		{namedFile{".env", " A='abc\n export B=2'\n", `A="abc\n export B=2"`}, "includes the line that assigns B", true},
		{namedFile{"", "a: \"abc\nb: 2\nc: x\"\n", "a=abc b: 2 c: x"}, "line 1, column 4: the quoted text includes later lines", true},
		{namedFile{"", "d:\n  a: 'abc\n  b: x'\n", "d/a=abc b: x"}, "line 2, column 6: the quoted text includes later lines", true},
		{namedFile{"", "l:\n- \"a\n- b\"\n", "l/0=a - b"}, "line 2, column 3: the quoted text includes later lines", true},
		{namedFile{".env", `DIR="C:\new\temp"`, `DIR="C:\new\temp"`}, "line 1: the value of DIR looks like a Windows path", false},
		{namedFile{".env", `DIR="C:\data\temp"`, `DIR="C:\\data\temp"`}, "looks like a Windows path", false},
		{namedFile{"", `dir: "C:\new\temp"`, `dir="C:\new\temp"`}, "line 1, column 1: the value of dir looks like a Windows path", false},
		{namedFile{"a.toml", `dir = "C:\temp"`, `dir="C:\temp"`}, "looks like a Windows path", false},
		{namedFile{"a.json", `{"dir": "C:\temp"}`, `dir="C:\temp"`}, "looks like a Windows path", false},
		{namedFile{".env", `J={"color": "b #c"}`, `J={"color": "b`}, "line 1: the value of J is cut inside quotes or brackets", false},
		{namedFile{".env", `L=[a, #b]`, `L=[a,`}, "is cut inside quotes or brackets", false},
		{namedFile{"a.properties", `u=CORP\alice`, "u=CORPalice"}, "line 1: the backslash before a is dropped", false},
		{namedFile{"a.properties", `u=CORP\tom`, `u="CORP\tom"`}, "looks like a Windows path or account", false},
		{namedFile{"a.properties", `re=\\\d+\.\d+`, `re=\d+.d+`}, "the backslash before d is dropped", false},
		{namedFile{"a.properties", "[db]\na=1\n", `[db]="" a=1`}, "line 1: the line looks like a section header", true},
		{namedFile{"a.properties", "a=1\n---\nb=2\n", `a=1 ---="" b=2`}, "line 2: --- is read as a name", true},
		{namedFile{"a.properties", `d=.\temp\reports`, `d=".\temp\reports"`}, "looks like a Windows path", false},
		{namedFile{"a.properties", `d=\\server\new`, `d="\\server\new"`}, "looks like a Windows path", false},
		{namedFile{"a.properties", `d=${home}\temp`, `d="${home}\temp"`}, "looks like a Windows path", false},
		{namedFile{".env", `D="\\srv\share"`, `D=\srv\share`}, "looks like a Windows path", false},
		{namedFile{"a.json", `{"d": "app\bin"}`, `d="app\bin"`}, "looks like a Windows path", false},
		{namedFile{"", "é: 1\ncmd: ! grep foo\n", "é=1 cmd=grep foo"}, "line 2, column 6: the ! is dropped", false},
		{namedFile{"", "a: !\n", `a=""`}, "the ! is dropped", false},
		{namedFile{"", "a: &copy 2026\n", "a=2026"}, "&copy is dropped", false},
		{namedFile{"", "a: Room #5\n", "a=Room"}, "the value is cut", false},
		{namedFile{"", "a: “x”\n", "a=“x”"}, "keeps its typographic quotes", false},
		{namedFile{"", "a: \u200bx\n", `a="\u200bx"`}, "the invisible character U+200B", false},
		{namedFile{"", "l: [a\n  b]\n", "l/0=a b"}, "joined with the next line", false},
		{namedFile{".env", "D= #fff\n", `D=""`}, "the value of D is empty, because #", false},
		{namedFile{".env", "export PW=abc #123\n", "PW=abc"}, "the value of PW is cut", false},
		{namedFile{".env", `PW="ab"#cd"`, "PW=ab"}, "the value of PW is cut", false},
		{namedFile{".env", `PW=''#cd'`, `PW=""`}, "the value of PW is cut", false},
		{namedFile{"", "a: &a {x: 1}\nc:\n  <<:*a\n", "a/x=1 c=<<:*a"}, "line 3, column 3: << is read", true},
		{namedFile{"", "a: &a Room #5\nb: *a\n", "a=Room b=Room"}, "the value is cut", false},
		{namedFile{"", "l: [a, #b,\n  c]\n", "l/0=a l/1=c"}, "line 1, column 8: the rest of the line is dropped", false},
		{namedFile{"", "d: {\n  a: \"x,\n  b: y\"\n}\n", "d/a=x, b: y"}, "the quoted text includes later lines", true},
		{namedFile{"a.toml", `a.b = ["C:\temp"]`, `a/b/0="C:\temp"`}, "the value of a/b/0 looks like", false},
		{namedFile{".env", "A=1\nA=2\n", "A=2"}, "line 2: this value of A replaces", false},
	} {
		f, err := c.parse(c.text)
		if err != nil {
			t.Errorf("%q: %v", c.text, err)
		} else if listed(f) != c.want || len(f.Warnings) == 0 || !strings.Contains(f.Warnings[0].String(), c.warning) || f.Warnings[0].LosesKeys != c.losesKeys {
			t.Errorf("%q: got %s with %+v, want %s with %s", c.text, listed(f), f.Warnings, c.want, c.warning)
		}
	}
}

func TestWarningsInEveryPosition(t *testing.T) {
	positions := []string{"k: %s\n", "m:\n  k: %s\n", "l:\n- %s\n", "l:\n  - a\n  - %s\n  - z\n", "l:\n- k: %s\n", "l:\n- - %s\n",
		"m: {k: %s\n  }\n", "l: [{a: 1, k: %s\n  }]\n", "l: [a, %s\n  ]\n", "m:\n  <<:\n    k: %s\n"}
	long := "https://example.com/" + strings.Repeat("x", 50)
	for _, mistake := range []string{
		"a.example\nb.example", long + "\n" + long, "a\nhost:db1", "a\nhost=db1", "a\n-item", "a\n- item", "<<:*a",
		"&x9Tq", "! grep x", "&copy 2026", "Room #5", "the key to\nthe old Room #5", "#fff,", `"ab"#cd"`, `'ab'#cd'`, "\u3000x", "“x”",
		"{PASSWORD}", "{0}", "{hosts: a,b}", "{n: 1,000, m: 2}", `{hosts: "a","b"}`, "{host db1}", "{host:db1}", `"C:\new"`,
	} {
		for _, position := range positions {
			text := fmt.Sprintf(position, strings.ReplaceAll(mistake, "\n", "\n      "))
			if f, err := (namedFile{name: "a.yaml"}).parse(text); err != nil || len(f.Warnings) == 0 {
				t.Errorf("%q has no warning; error: %v", text, err)
			}
		}
	}
}

func TestDocuments(t *testing.T) {
	for name, text := range map[string]string{"a.yml": "---\na: 1\n---\n---\na: 2\n---\na:\n b:c\n", "a.properties": "a=1\n#---\na=2\n#---\na:\n b\n"} {
		for number, want := range map[int]string{1: "a=1 []", 2: "a=2 []", 4: "has no document 4"} {
			f, err := Parse([]byte(text), Options{Name: name, Document: number})
			got := fmt.Sprint(err)
			if err == nil {
				got = fmt.Sprint(listed(f), " ", f.Warnings)
			}
			if !strings.Contains(got, want) {
				t.Errorf("document %d of %s: got %s, want %s", number, name, got, want)
			}
		}
	}
}

// FuzzTOML checks that the rules for tables, which parseTOML implements, agree with the library's decoder.
func FuzzTOML(f *testing.F) {
	for _, c := range append(goodSettings, badSettings...) {
		f.Add(c.text)
	}
	f.Add("[a.b.c]\n[a]\nb.d = 1\n")
	f.Add("[a]\nb.c = 1\n[a.b.d]\n[a.b]\n")
	f.Add("[[a.b]]\n[a]\n[[a.b]]\n[a.b]\n")
	f.Fuzz(func(t *testing.T, text string) {
		_, got := new(reader).parseTOML(text)
		want := toml.Unmarshal([]byte(text), new(map[string]any))
		if (got == nil) != (want == nil) && !strings.Contains(fmt.Sprint(got), tooDeep) {
			t.Errorf("%q: got %v, but the decoder returns %v", text, got, want)
		}
	})
}

func TestTextAppendedToUTF16(t *testing.T) {
	for _, text := range []string{"\xff\xfea\x00=\x001\x00\n\x00b=22", "\xfe\xff\x00a\x00=\x001\x00\nb=2\n", "\xff\xfea\x00=\x001\x00b=2\n"} {
		if _, err := (namedFile{name: "a.properties"}).parse(text); err == nil || !strings.Contains(err.Error(), "starts in UTF-16") {
			t.Errorf("%q: got %v", text, err)
		}
	}
	// The bytes of these Chinese characters are \O:N.
	if f, err := (namedFile{name: "a.properties"}).parse("\xff\xfea\x00=\x00\\O:N"); err != nil || listed(f) != "a=作为" {
		t.Errorf("got %v, %v", f, err)
	}
}
