import assert from 'node:assert/strict'
import { test } from 'node:test'
import { validateAcmeLabels } from './acme-settings.ts'
import { readDnsCredentials } from './dns-providers.ts'

function validate(settings: Readonly<Record<string, string>>): void {
  validateAcmeLabels(
    Object.fromEntries(Object.entries(settings).map(([name, value]) => [`shoal.http.acme-${name}`, value])),
  )
}

test('settings that could have no effect are refused', () => {
  const provider = { 'dns-provider': 'hetzner', 'dns-secret': 'dns' }
  validate({ ...provider, 'dns-resolvers': '192.0.2.1, 192.0.2.2:5353,2001:db8::1,[2001:db8::1]:53', 'eab-kid': '' })
  assert.throws(() => validate({ 'eab-kid': 'id' }), /needs --acme-eab-secret/)
  assert.throws(() => validate({ 'dns-provider': 'hetzner' }), /needs --acme-dns-secret/)
  assert.throws(() => validate({ ...provider, 'dns-resolvers': '--help' }), /a list of addresses/)
  for (const name of ['exec', 'manual', 'constructor'])
    assert.throws(() => validate({ ...provider, 'dns-provider': name }), /supported providers/)
})

test('credentials have only the variables of their provider, and errors quote none of them', () => {
  assert.deepEqual(
    readDnsCredentials('hetzner', Buffer.from('# the token\r\nHETZNER_API_KEY="a=b"\r\n\nHETZNER_TTL=60\n')),
    {
      HETZNER_API_KEY: 'a=b',
      HETZNER_TTL: '60',
    },
  )
  for (const line of [
    'LD_PRELOAD=token',
    'EXEC_PATH=token',
    'HETZNER_API_KEY_FILE=token',
    'OVH_ENDPOINT=token',
    'token',
  ]) {
    const refusal = readDnsCredentials('hetzner', Buffer.from(`HETZNER_TTL=60\n${line}`))
    assert.ok(typeof refusal === 'string')
    assert.match(refusal, /^line 2 is not NAME=VALUE with one of HETZNER_API_KEY/)
    assert.doesNotMatch(refusal, /token/)
  }
})

test('credentials are read as people save environment files', () => {
  for (const line of ['export HETZNER_API_KEY="a#b"', 'HETZNER_API_KEY = a#b', "HETZNER_API_KEY='a#b' # the token"])
    for (const encoding of ['utf8', 'utf16le'] as const)
      assert.deepEqual(readDnsCredentials('hetzner', Buffer.from(`\uFEFF${line}\r\n`, encoding)), {
        HETZNER_API_KEY: 'a#b',
      })
  assert.equal(
    readDnsCredentials('hetzner', Buffer.from('\nHETZNER_API_KEY="token')),
    'line 2: the quotes of HETZNER_API_KEY are not closed, or text follows them',
  )
})

// The names are those of providers/dns/NAME/NAME.toml in https://github.com/go-acme/lego, v5.3.1.
test("lego's other names of variables are accepted, but none that uses a file or program of the host", () => {
  const read = (provider: string, name: string) => readDnsCredentials(provider, Buffer.from(`${name}=x`))
  for (const [provider, names] of Object.entries({
    cloudflare: ['CF_DNS_API_TOKEN', 'CF_API_EMAIL', 'CLOUDFLARE_DNS_API_TOKEN'],
    scaleway: ['SCW_SECRET_KEY', 'SCW_TTL'],
    azuredns: ['AZURE_CLIENT_SECRET'],
  }))
    for (const name of names) assert.deepEqual(read(provider, name), { [name]: 'x' })
  for (const name of ['AZURE_AUTH_METHOD', 'AZURE_CLIENT_CERTIFICATE_PATH', 'AZURE_CLIENT_SECRET_FILE'])
    assert.equal(typeof read('azuredns', name), 'string')
})
