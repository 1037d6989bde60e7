/** Tasks without limits take all the memory that they can get on a machine of 1 GiB with the default settings. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { eventually } from '../../support/until.ts'
import { Machines, TEST_MS, whyNoMachines } from './machines.ts'

const WAIT_MS = 600_000
/** `tail` keeps a line until its end. */
const HOG = 'tail /dev/zero'
const WEBHOOK = `#!/bin/sh
head -c "$CONTENT_LENGTH" >>/tmp/alerts
printf 'Content-Type: text/plain\\r\\n\\r\\n'`

const options = { skip: await whyNoMachines(), timeout: TEST_MS }

test('SSH answers, the node stays ready, and the alert names the service', options, async t => {
  await using machines = await Machines.up('shoalreserve')
  const sh = async (script: string): Promise<string> => machines.sh(1, script)
  await machines.machine(['boot', 1, 'debian13'])
  await machines.install(1)
  // Debian 13 keeps /tmp in memory.
  await sh('rm /tmp/shoal.deb')
  await machines.importImages(1, 'busybox')
  // An emulated machine misses short heartbeats whenever its host is busy.
  await sh(`docker swarm init --advertise-addr ${machines.address(1)} --dispatcher-heartbeat 30s
    mkdir -p /tmp/hook/cgi-bin; cd /tmp/hook; tar -xf /tmp/busybox.tar; touch /tmp/alerts
    cat >cgi-bin/alert <<'END'\n${WEBHOOK}\nEND
    chmod +x cgi-bin/alert
    systemd-run -q /tmp/hook/bin/busybox httpd -f -p 127.0.0.1:8000 -h /tmp/hook
    echo http://127.0.0.1:8000/cgi-bin/alert | shoal alert add ops
    systemctl daemon-reload`)
  const processes = 'systemctl show -p MainPID shoal ssh; cat /run/shoal/manager.pid'
  const before = await sh(processes)
  await sh(`docker service create -d --no-resolve-image --name hog --replicas 3 busybox ${HOG}`)

  const states: string[] = []
  const alerts = await eventually(
    'an alert has the cause',
    WAIT_MS,
    async () => {
      // ssh-keyscan makes sshd accept a new connection; commands share an open one.
      const { stdout } = await machines.beside('ssh-keyscan', '-T', '80', '-t', 'ed25519', machines.address(1))
      const state = await sh('docker node ls --format {{.Status}}').catch(String)
      states.push(`${stdout.includes('ssh-ed25519') ? 'SSH' : 'no SSH'}, ${state}`)
      const sent = await sh('cat /tmp/alerts')
      return sent.includes('ran out of memory') ? sent : undefined
    },
    3000,
  )
  assert.match(alerts, /"title":"Service hog[^"]*","text":"[^"]*ran out of memory/)
  assert.deepEqual([...new Set(states)], ['SSH, Ready'])
  assert.equal(await sh(processes), before)
  const kills = (await sh('dmesg')).match(/(?<=oom-kill:constraint=)\w+/g) ?? []
  assert.deepEqual([...new Set(kills)], ['CONSTRAINT_MEMCG'], 'the host itself never runs out')
  t.diagnostic(`${states.length} checks, ${kills.length} kills; ${alerts}`)
  t.diagnostic(await sh('cd /sys/fs/cgroup; free -m; grep . shoal/memory.max shoal/memory.current'))
})
