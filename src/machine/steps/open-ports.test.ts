import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { openFirewallScript } from './open-ports.ts'

const skip = process.getuid?.() === 0 ? false : 'needs root for a network namespace'
const SCRIPT = openFirewallScript([
  { from: '10.0.0.0/24', port: '2377/tcp' },
  { from: 'fd00::1', port: '4789/udp' },
])

test('firewalld gets all rules in one call, now and for later boots', () => {
  const programs = `ufw() { false; }; firewall_cmd() { [ "$2" = --state ] || { printf '[%s]' "$@"; echo; }; }`
  const script = `${programs}\n${SCRIPT.replaceAll('firewall-cmd', 'firewall_cmd')}`
  const rules =
    '[--add-rich-rule=rule family=ipv4 source address=10.0.0.0/24 port port=2377 protocol=tcp accept]' +
    '[--add-rich-rule=rule family=ipv6 source address=fd00::1 port port=4789 protocol=udp accept]'
  assert.equal(
    execFileSync('sh', ['-ec', script], { encoding: 'utf8' }),
    `[-q]${rules}\n[-q][--permanent]${rules}\nfirewalld\n`,
  )
})

test('nftables gets the rules, and its file has each once after two runs', { skip }, t => {
  const folder = mkdtempSync(join(tmpdir(), 'shoal-firewall-'))
  t.after(() => rmSync(folder, { recursive: true }))
  const file = join(folder, 'nftables.conf')
  writeFileSync(file, 'table inet filter {\n chain input {\n }\n}\n')
  const once = SCRIPT.replaceAll('/etc/nftables.conf', file).replaceAll('firewall-cmd', 'false')
  const script = `ufw() { false; }\nnft -f ${file}\n${once}\n${once}\nnft list chain inet filter input`
  const output = execFileSync('unshare', ['--net', 'sh', '-ec', script], { encoding: 'utf8' })
  assert.match(output, /^nftables\n/)
  for (const rule of ['ip saddr 10.0.0.0/24 tcp dport 2377 accept', 'ip6 saddr fd00::1 udp dport 4789 accept']) {
    assert.ok(output.includes(rule), output)
    assert.equal(readFileSync(file, 'utf8').split(rule).length, 2)
  }
})
