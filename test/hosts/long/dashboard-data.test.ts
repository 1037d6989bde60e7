/** What the dashboard needs of a cluster: terminals, load, stack files and metrics. */
import assert from 'node:assert/strict'
import { after, before, test } from 'node:test'
import { dispose } from '../../support/dispose.ts'
import { Lab } from '../../support/lab.ts'
import { TaskTerminal } from '../../support/task-terminal.ts'
import { eventually } from '../../support/until.ts'

const [LEADER, FOLLOWER, WORKER] = [1, 2, 3]
let lab: Lab
/** The task of the service "web", which runs on the worker. */
let web = ''

before(async () => {
  lab = await Lab.up('shoaldashdata', 3, { flags: ['--metrics-addr', '0.0.0.0:9323'] })
  await lab.form(3, 2)
  web = await startTask('web', 'sleep 1000')
})
after(async () => dispose(lab))

async function startTask(name: string, script: string): Promise<string> {
  const flags = ['--name', name, '--constraint', 'node.hostname==h3', '--stop-grace-period', '1s']
  await lab.ok(LEADER, 'service', 'create', '-d', ...flags, 'busybox', 'sh', '-c', script)
  return eventually(`${name} runs`, 60_000, async () => {
    const row = await lab.ok(LEADER, 'service', 'ps', '--no-trunc', '--format', '{{.ID}} {{.CurrentState}}', name)
    return /^(\w+) Running/.exec(row)?.[1]
  })
}

async function processes(): Promise<string> {
  return lab.ok(LEADER, 'exec', 'web.1', 'ps')
}

test('a terminal opens from each manager and from the node itself, follows resizes and reports the exit', async () => {
  for (const host of [LEADER, FOLLOWER, WORKER]) {
    const terminal = await TaskTerminal.open(lab.socket(host), web, '?cols=100&rows=30')
    assert.equal(terminal.socket.protocol, 'shoal')
    terminal.type('stty size; echo "<$TERM>"\n')
    await terminal.shows(/30 100\s+<xterm-256color>/)
    terminal.socket.send(JSON.stringify({ resize: [120, 40] }))
    // Ctrl-P, ctrl-Q detaches from "docker exec", but not from this.
    terminal.type('until stty size | grep 120; do sleep 0.1; done # \x10\x11\x15\n')
    terminal.type('until stty size | grep 120; do sleep 0.1; done\n')
    await terminal.shows(/40 120/)
    terminal.type('exit 7\n')
    assert.deepEqual(await terminal.ended, [{ exit: 7 }])
  }
})

test('closing a terminal ends the shell and its foreground job, even if they ignore SIGHUP', async () => {
  for (const [line, close] of [
    ['sleep 777', 'close'],
    ['trap "" HUP; sleep 777 | cat', 'terminate'],
  ] as const) {
    const terminal = await TaskTerminal.open(lab.socket(FOLLOWER), web)
    terminal.type(`${line}\n`)
    await eventually('the job runs', 30_000, async () => (await processes()).includes('sleep 777') || undefined)
    terminal.socket[close]()
    await eventually('both end', 30_000, async () => !/sleep 777|bin\/sh/.test(await processes()) || undefined)
  }
})

test('output waits for a client that does not read, and all of it arrives', async () => {
  const size = 30_000_000
  const terminal = await TaskTerminal.open(lab.socket(FOLLOWER), web)
  terminal.socket.pause()
  terminal.type(`head -c ${size} /dev/zero; exit\n`)
  let last = ''
  await eventually('the writer is blocked', 60_000, async () => {
    const script = 'sleep 0.5; grep wchar /proc/$(pidof head)/io'
    const [previous, now] = [last, (await lab.docker(LEADER, 'exec', 'web.1', 'sh', '-c', script)).stdout]
    last = now
    return (now !== '' && now === previous) || undefined
  })
  assert.ok(Number(/\d+/.exec(last)?.[0]) < size / 2, last)
  terminal.socket.resume()
  assert.deepEqual(await terminal.ended, [{ exit: 0 }])
  assert.ok(terminal.bytes >= size)
})

test('a terminal prefers bash, and says why it cannot open', async () => {
  const errorOf = async (task: string, text?: string): Promise<string> => {
    const terminal = await TaskTerminal.open(lab.socket(LEADER), task)
    if (text !== undefined) terminal.socket.send(text)
    return JSON.stringify(await terminal.ended)
  }
  assert.match(await errorOf('nothing'), /error.*not found/)
  assert.match(await errorOf(web, '{"resize":[0,1]}'), /error.*cols and rows/)
  assert.match(await errorOf(web, 'ls'), /error.*binary messages/)
  await assert.rejects(TaskTerminal.open(lab.socket(LEADER), web, '?cols=70000'), /400/)
  const odd = await startTask('odd', 'sleep 1000')
  await lab.ok(LEADER, 'exec', 'odd.1', 'sh', '-c', 'printf "#!/bin/sh\\nexit 42" >/bin/bash; chmod +x /bin/bash')
  assert.equal(await errorOf(odd), '[{"exit":42}]')
  await lab.ok(LEADER, 'exec', 'odd.1', 'rm', '/bin/bash', '/bin/sh')
  assert.match(await errorOf(odd), /error.*neither bash nor sh/)
  await lab.ok(LEADER, 'service', 'rm', 'odd')
})
