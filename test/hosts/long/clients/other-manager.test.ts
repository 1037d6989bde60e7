/** The command line turns to another manager when the host of the cluster's context is down. */
import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { test } from 'node:test'
import { KnownMachines } from '../../../../src/machine/known-machines.ts'
import { LabSshd } from '../../../support/lab-sshd.ts'
import { Lab, run } from '../../../support/lab.ts'
import { outside } from '../../../support/network-lab.ts'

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
