import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { test } from 'node:test'
import { installRemedy, modulesRemedy, systemOf, tooOld } from './host-remedies.ts'
import { isAtLeast, versionIn } from './host-needs.ts'

test('versions are read as the programs print them', () => {
  const printed = {
    'crun version UNKNOWN\ncommit: 0e9229ae\nspec: 1.0.0': '',
    'runc version 1.0.0~rc93+ds1\ncommit: 1.0.0~rc93+ds1-5': '1.0.0',
    'HA-Proxy version 2.2.9-2+deb11u6 2023/09/18 - https://haproxy.org/': '2.2.9',
    'restic 0.14.0 compiled with go1.19.8 on linux/amd64': '0.14.0',
  }
  for (const [text, version] of Object.entries(printed)) assert.equal(versionIn(text), version)
})

test('versions are compared by number', () => {
  for (const version of ['5.14', '5.14.0-427.el9.x86_64', '5.100.1', '6.1.0']) assert.ok(isAtLeast(version, '5.14'))
  for (const version of ['5.4.0-216-generic', '4.18.0', '']) assert.ok(!isAtLeast(version, '5.14'))
})

test("remedies name the host's own package manager and package", () => {
  assert.equal(installRemedy('ssh', 'apt'), 'run "apt-get install openssh-client"')
  assert.equal(installRemedy('ssh', 'dnf'), 'run "dnf install openssh-clients"')
  assert.equal(installRemedy('ssh', undefined), 'install ssh')
  assert.equal(installRemedy('lego', 'dnf'), 'put lego into /usr/local/bin')
  assert.match(modulesRemedy('dnf', '6.12.0-55.el10.x86_64'), /dnf install kernel-modules-extra-6\.12\.0-55/)
  assert.match(tooOld('haproxy', '2.4.22', 'dnf') ?? '', /^haproxy 2\.4\.22 is too old .* 2\.6 .*dnf upgrade haproxy/)
  assert.equal(tooOld('haproxy', '2.10.0', 'dnf'), undefined)
})

const RELEASES = {
  ubuntu22: 'VERSION_ID="22.04"\nID=ubuntu\nID_LIKE=debian\nUBUNTU_CODENAME=jammy\n',
  ubuntu24: 'VERSION_ID="24.04"\nID=ubuntu\nID_LIKE=debian\nUBUNTU_CODENAME=noble\n',
  rhel: 'ID="rhel"\nID_LIKE="fedora"\nVERSION_ID="9.4"\n',
  rocky: 'ID="rocky"\nID_LIKE="rhel centos fedora"\nVERSION_ID="9.4"\n',
  amazon: 'ID="amzn"\nID_LIKE="fedora"\nVERSION_ID="2023"\n',
  fedora: 'ID=fedora\nVERSION_ID=43\n',
}

test('a system whose own package is missing or too old gets a remedy that works there, as in the manual', () => {
  const manual = readFileSync('docs/reference/systems.md', 'utf8')
  for (const [release, name, expected] of [
    ['ubuntu22', 'haproxy', /ppa:vbernat\/haproxy-3\.0/],
    ['ubuntu22', 'restic', /self-update --output \/usr\/local\/bin\/restic/],
    ['rhel', 'haproxy', /9\.7 or later/],
    ['rhel', 'restic', /epel-release-latest/],
    ['rocky', 'haproxy', /9\.7 or later/],
    ['rocky', 'restic', /dnf install epel-release &&/],
    ['amazon', 'restic', /restic\/releases/],
  ] as const) {
    const [family, system] = [release === 'ubuntu22' ? 'apt' : 'dnf', systemOf(RELEASES[release])] as const
    const remedy = installRemedy(name, family, system)
    assert.match(remedy, expected)
    assert.ok(tooOld(name, '0.1', family, system)?.endsWith(remedy))
    assert.ok(manual.includes(/(?<=")[^"]+|https:\S+/.exec(remedy)?.[0] ?? remedy), remedy)
  }
  assert.equal(installRemedy('haproxy', 'apt', systemOf(RELEASES.ubuntu24)), 'run "apt-get install haproxy"')
  assert.equal(installRemedy('haproxy', 'dnf', systemOf(RELEASES.amazon)), 'run "dnf install haproxy"')
  assert.equal(installRemedy('restic', 'dnf', systemOf(RELEASES.fedora)), 'run "dnf install restic"')
})

// https://github.com/ROCm/gpu-operator/issues/631
test("Ubuntu's package of extra modules is named only for kernels before 7.0", () => {
  assert.match(modulesRemedy('apt', '6.8.0-50-generic'), /linux-modules-extra-6\.8\.0-50-generic/)
  assert.equal(modulesRemedy('apt', '7.0.0-38-generic'), "boot the distribution's standard kernel")
})
