/** Whatever ends the HTTP ingress of a host, no process, mount or file of it is left. */
import assert from 'node:assert/strict'
import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { dispose } from '../../../support/dispose.ts'
import { Lab } from '../../../support/lab.ts'
import { eventually } from '../../../support/until.ts'

const SOON_MS = 30_000
let lab: Lab
before(async () => {
  lab = await Lab.up('shoalhttpleft', 1, { images: false })
})
after(async () => {
  await dispose(lab)
})

const folder = (): string => join(lab.folder, 'h1/exec/http-ingress')

/** Processes and mounts. */
function traces(): readonly string[] {
  const host = readFileSync(join(lab.folder, 'h1/host.pid'), 'utf8').trim()
  const commands = readdirSync('/proc').filter(name => /^\d+$/.test(name) && textOf(`/proc/${name}/cmdline`))
  const mounts = readFileSync(`/proc/${host}/mountinfo`, 'utf8').split('\n')
  return [...commands, ...mounts.filter(line => line.includes(folder()))]
}

function textOf(path: string): boolean {
  try {
    return readFileSync(path, 'utf8').includes(`${folder()}/`)
  } catch {
    return false // It has just ended.
  }
}

async function turn(isOn: boolean): Promise<void> {
  const changed = await lab.shoal(1, 'swarm', 'update', `--http-ingress=${isOn}`)
  assert.equal(changed.status, 0, changed.stderr)
}

async function untilServing(): Promise<void> {
  await eventually('the proxy answers', SOON_MS, async () => {
    const answer = await lab.lab('client', 'curl', '-s', '-m', '2', 'http://10.99.0.1')
    return answer.stdout.includes('No service') ? true : undefined
  })
}

async function untilClean(): Promise<void> {
  await eventually('no trace is left', SOON_MS, async () => {
    const left = traces()
    if (left.length > 0) throw new Error(left.join('\n'))
    return true
  })
  assert.equal(existsSync(folder()), false)
}

async function down(): Promise<void> {
  const at = join(lab.folder, 'h1')
  const files = ['--data-root', `${at}/data`, '--exec-root', `${at}/exec`, '--pidfile', `${at}/shoal.pid`]
  const ended = await lab.lab('exec', '1', join(process.cwd(), 'deploy/bin/shoal'), 'down', ...files)
  assert.equal(ended.status, 0, ended.stderr)
}

test('the ingress is turned off, and its network is made anew', async () => {
  await lab.form(1, 1)
  await turn(true)
  await untilServing()
  await turn(false)
  await untilClean()
  await turn(true)
  await untilServing()
  const old = traces()
  const removed = await lab.dockerWith({ input: 'y\n' }, 1, 'network', 'rm', 'ingress')
  assert.equal(removed.status, 0, removed.stderr)
  await untilClean()
  await lab.ok(1, 'network', 'create', '-d', 'overlay', '--ingress', 'front')
  await untilServing()
  assert.equal(traces().length, old.length)
})

test('everything is stopped, by a running daemon and after a killed one', async () => {
  await down()
  await untilClean()
  await lab.start(1)
  await untilServing()
  await lab.lab('kill', '1')
  assert.notDeepEqual(traces(), [])
  await down()
  await untilClean()
})

test('a daemon with live-restore false stops', async () => {
  await lab.start(1, '--live-restore=false')
  await untilServing()
  await lab.lab('stop', '1')
  await untilClean()
})

test('the host loses its power, and leaves the cluster', async () => {
  await lab.start(1)
  await untilServing()
  await lab.lab('reboot', '1')
  await lab.start(1)
  await untilServing()
  await lab.ok(1, 'swarm', 'leave', '--force')
  await untilClean()
})
