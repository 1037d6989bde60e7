import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ApiClient } from '../../../../src/client/api-client.ts'
import { reportLosses } from '../../../../src/features/node-loss/cli.ts'
import { LabProject, SLEEPER } from '../../../support/lab-project.ts'
import { Lab } from '../../../support/lab.ts'

test('a single server costs its services, data and host names, which is no trouble', async () => {
  await using lab = await Lab.up('shoallossone', 1)
  await lab.form(1, 1)
  const project = new LabProject(lab, 'app')
  const labels = { 'shoal.http': 'shop.test', 'shoal.http.port': '80', 'shoal.http.tls': 'off' }
  const deploy = { labels, update_config: { monitor: '100ms' } }
  const web = { ...SLEEPER, command: 'httpd -f -h /etc', volumes: ['data:/data'], deploy }
  project.save({ services: { web }, volumes: { data: {} } })
  await project.run('swarm update --http-ingress true')
  await project.run('up')

  const [, forecast = ''] = (await project.run('node inspect --pretty self')).split('If this node is lost:\n')
  assert.deepEqual(forecast.match(/(?<=^ - ).*/gm), [
    'The only manager would be gone: nothing could be deployed, restarted or moved until the node is back.',
    'app_web: down until the node is back, since no manager could start a replacement.',
    'The volume app_data has no copy and no backup: its data is lost if the disk is.',
    'shop.test: visitors reach no other node.',
  ])
  assert.equal(forecast.match(/Remedy: \S/g)?.length, 4)
  assert.match(await project.run('status'), /No troubles/)

  const lines: string[] = []
  await reportLosses(new ApiClient({ kind: 'unix', path: lab.socket(1) }), (name, text) =>
    lines.push(`${name} ${text}`),
  )
  assert.equal(lines[0], 'h1 no majority of managers, 1 service down, 1 volume at risk, 1 host name affected')
})
