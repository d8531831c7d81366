#!/bin/sh
# Makes the fixtures in the current directory with OpenSSL 3. The keys protect nothing, and no test depends on the dates.
set -e
t=$(mktemp -d); trap 'rm -r "$t"' EXIT
ec="-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes"
openssl req -x509 $ec -keyout "$t/ca.key" -out ca.crt -subj /CN=ca
for name in leaf other; do
	openssl req $ec -keyout $name.key -subj /CN=$name | openssl x509 -req -CA ca.crt -CAkey "$t/ca.key" -CAserial "$t/serial" -CAcreateserial -out $name.crt
done
openssl crl2pkcs7 -nocrl -certfile ca.crt -certfile leaf.crt -out chain.p7b
openssl pkcs12 -export -in leaf.crt -inkey leaf.key -certfile ca.crt -name leaf -passout pass: -out "$t/p12"
openssl pkcs12 -in "$t/p12" -nodes -passin pass: -out bag.pem
{ echo '-----BEGIN PKCS12-----'; openssl base64 -in "$t/p12"; echo '-----END PKCS12-----'; } >leaf.p12.pem
openssl x509 -in ca.crt -addtrust serverAuth -setalias ca -out trusted.crt
openssl x509 -in ca.crt -addreject serverAuth -out rejected.crt
openssl x509 -in leaf.crt -addtrust clientAuth -out client.crt
openssl x509 -in ca.crt -addtrust emailProtection -out mail.crt
openssl ecparam -name prime256v1 -genkey -out sec1.key
openssl genrsa -traditional -out rsa.key 2048
openssl genpkey -algorithm ed25519 -out ed25519.key
openssl genpkey -algorithm x25519 -out x25519.key
openssl pkey -in leaf.key -aes128 -passout pass:test -out encrypted.key
openssl ec -in leaf.key -aes128 -passout pass:test -out encrypted-sec1.key
printf '[ca]\ndefault_ca=c\n[c]\ndatabase=%s/index\ndefault_md=sha256\ndefault_crl_days=30\n' "$t" >"$t/cnf"; : >"$t/index"
ca() { openssl ca -config "$t/cnf" -cert ca.crt -keyfile "$t/ca.key" "$@"; }
ca -gencrl -out empty.crl
ca -revoke leaf.crt
ca -gencrl -out v1.crl
echo "crlnumber=$t/number" >>"$t/cnf"; echo 01 >"$t/number"
ca -gencrl -out v2.crl
