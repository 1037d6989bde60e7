/** What `shoal up` says about a host name while nodes have an HAProxy that is too old. */
import assert from 'node:assert/strict'
import { mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { dispose } from '../../../support/dispose.ts'
import { LabProject, SLEEPER } from '../../../support/lab-project.ts'
import { Lab } from '../../../support/lab.ts'
import { eventually } from '../../../support/until.ts'

const OLD_HAPROXY = '#!/bin/sh\ncase $* in -v*) echo "HAProxy version 2.4.24" ;; *) exit 1 ;; esac\n'
const REMEDY = /"add-apt-repository ppa:vbernat\/haproxy-3\.0 && apt-get install haproxy"/
const WAIT_MS = 90_000

let lab: Lab
let project: LabProject
const programsOf = (host: number): string => join(lab.folder, `programs-${host}`)

before(async () => {
  lab = await Lab.up('shoaloldproxy', 0, { idleHosts: 2 })
  const release = join(lab.folder, 'os-release')
  writeFileSync(release, 'ID=ubuntu\nUBUNTU_CODENAME=jammy\n')
  for (const host of [1, 2]) {
    mkdirSync(programsOf(host))
    writeFileSync(join(programsOf(host), 'haproxy'), OLD_HAPROXY, { mode: 0o755 })
    const script = 'mount --bind "$0" /etc/os-release && mount --bind "$1" /usr/local/sbin'
    assert.equal((await lab.lab('exec', String(host), 'sh', '-c', script, release, programsOf(host))).status, 0)
    await lab.start(host)
  }
  await Promise.all([lab.importBusybox([1, 2]), lab.form(2, 1)])
  project = new LabProject(lab, 'shop')
  const deploy = { update_config: { monitor: '100ms' } }
  const http = { host: 'shop.test', port: 80, tls: 'off' }
  project.save({ services: { web: { ...SLEEPER, command: 'httpd -f', 'x-shoal-http': http, deploy } } })
})
after(async () => dispose(lab))

test('up fails each time while no node can run the ingress, and status has the whole remedy', async () => {
  await project.run('swarm update --http-ingress true')
  for (let run = 0; run < 2; run++) {
    const said = await project.run('up -q', 1)
    assert.match(said, /shop is not up: the HTTP ingress serves on no node/)
    assert.match(said, /has failed, and was not rolled back: a rollback cannot help/)
    assert.doesNotMatch(await project.run('stack history shop'), /succeeded/)
    assert.match(said, REMEDY)
  }
  const status = async () => REMEDY.exec((await lab.shoal(1, 'status')).stdout) ?? undefined
  await eventually('status has the remedy', WAIT_MS, status, 3_000)
})

test('up names the node that is left, once another one serves', async () => {
  rmSync(join(programsOf(1), 'haproxy'))
  const said = await eventually('up succeeds', WAIT_MS, () => project.run('up -q'), 3_000)
  assert.match(said, /shop is up/)
  assert.match(said, /The HTTP ingress does not serve on h2: haproxy 2\.4\.24 is too old/)
  assert.doesNotMatch(said, /not served/)
})
