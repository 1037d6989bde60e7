/** The command line turns to another manager when the host of the cluster's context is down. */
import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { test } from 'node:test'
import { KnownMachines } from '../../../../src/machine/known-machines.ts'
import { LabSshd } from '../../../support/lab-sshd.ts'
import { Lab, run } from '../../../support/lab.ts'
import { outside } from '../../../support/network-lab.ts'
import { Developer } from '../compose/up/developer.ts'

test('another manager answers, but takes no order that was meant for the first host', async () => {
  await using lab = await Lab.up('shoalfallback', 1, { images: false })
  await lab.form(1, 1)
  using sshd = await LabSshd.start(lab, 1)
  const options = `-F none -i ${sshd.key} -o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null`
  writeFileSync(join(lab.folder, 'ssh'), `#!/bin/sh\nexec /usr/bin/ssh ${options} "$@"\n`, { mode: 0o755 })
  const env = { DOCKER_CONFIG: join(lab.folder, 'client'), PATH: `${lab.folder}:${process.env['PATH']}` }
  const known = new KnownMachines(env)
  for (const host of [9, 1])
    await known.save({ Name: `h${host}`, SSH: `root@10.99.0.${host}`, Driver: 'ssh', Cluster: 'lab', Role: 'manager' })
  await known.saveCluster({ name: 'lab', id: 'lab', url: 'ssh://root@10.99.0.9' })
  const ask = (...words: readonly string[]) =>
    run('env', [...outside(lab), resolve('deploy/bin/shoal'), '--context', ...words], { env })
  const { stdout, stderr } = await ask('lab', 'node', 'ls')
  assert.match(stdout, /h1 +Ready/)
  assert.match(stderr, /10\.99\.0\.9 does not answer, so this command uses the manager 10\.99\.0\.1/)
  assert.match((await ask('lab', 'swarm', 'leave', '--force')).stderr, /this command changes one host/)
  assert.match((await ask('h9', 'node', 'ls')).stderr, /Cannot connect/)
})

test("ctrl-C reaches the container of run, also through the user's ControlMaster", async () => {
  await using lab = await Lab.up('shoalmaster', 1)
  using sshd = await LabSshd.start(lab, 1)
  const developer = await Developer.at(lab, sshd)
  const folder = developer.folder('empty', { '.keep': '' })
  developer.user.configure(
    `  IdentityFile ${sshd.key}`,
    '  ControlMaster auto',
    `  ControlPath ${lab.folder}/%r`,
    '  ControlPersist 10',
  )
  const script = 'trap "echo interrupted; exit 5" INT; echo ready; while sleep 0.2; do :; done'
  // The first command starts the master, and the second finds it.
  for (let round = 0; round < 2; round++) {
    const command = folder.start('-H', 'ssh://root@10.99.0.1', 'run', '--rm', 'busybox', 'sh', '-c', script)
    await command.saying(/ready/)
    command.pressCtrlC()
    const { status, said } = await command.ended
    assert.match(`${status} ${said}`, /^5 ready\s+interrupted/)
  }
})
