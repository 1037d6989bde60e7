import { execFile } from 'node:child_process'
import { resolve } from 'node:path'
import { promisify } from 'node:util'
import type { FollowResponse } from '../../src/features/follow/model/json.ts'
import { FollowLab, LIMIT_MS, webFile } from '../hosts/long/follow/follow/follow-lab.ts'
import { DOCKERFILE } from '../hosts/long/compose/up/developer.ts'
import { eventually } from '../support/until.ts'
import { quantile, timed, type Row } from './measure.ts'

const [FOLLOWED_PORT, UP_PORT] = [8080, 8081]
const POLL_MS = 20

/** One changed line until the new version answers: `git push` with SSH and a webhook, beside `shoal up`, in turn. */
export async function follow(rounds: number): Promise<readonly Row[]> {
  await using world = await FollowLab.up('shoalfollowb', 1)
  const [followed, folder] = [world.server.create('followed'), world.server.create('folder')]
  const up = async () =>
    promisify(execFile)(resolve('deploy/bin/shoal'), ['-H', `unix://${world.lab.socket(1)}`, 'up'], {
      cwd: folder.clone,
    })
  const answers = async (port: number, text: string) =>
    eventually(`${text} answers`, LIMIT_MS, async () => (await world.lab.fetch(1, port)) === text || undefined, POLL_MS)
  folder.save({ 'compose.yaml': webFile(UP_PORT), Dockerfile: DOCKERFILE, version: 'u0' })
  followed.push('First', { 'compose.yaml': webFile(FOLLOWED_PORT), Dockerfile: DOCKERFILE, version: 'g0' })
  const said = await world.shoal(0, [
    'stack',
    'follow',
    '--format',
    'json',
    '--interval',
    '1h',
    'followed',
    followed.ssh,
  ])
  const answer = JSON.parse(said) as FollowResponse
  world.server.allow(answer.DeployKey)
  followed.addWebhook(world.lab, answer)
  await Promise.all([up(), world.shoal(0, ['stack', 'sync', '--wait', 'followed'])])
  const [byPush, byUp]: [number[], number[]] = [[], []]
  for (let round = 1; round <= rounds; round++) {
    const beganMs = performance.now()
    const commit = followed.push('Change', { version: `g${round}` })
    await answers(FOLLOWED_PORT, `g${round}`)
    byPush.push(performance.now() - beganMs)
    await world.reaches('followed', 'synced', commit)
    folder.save({ version: `u${round}` })
    const [ms] = await Promise.all([timed(async () => answers(UP_PORT, `u${round}`)), up()])
    byUp.push(ms)
    process.stderr.write(`round ${round}: push ${Math.round(byPush.at(-1) ?? 0)} ms, up ${Math.round(ms)} ms\n`)
  }
  return [
    { name: 'follow.push', value: quantile(byPush, 0.5), unit: 'ms' },
    { name: 'follow.up', value: quantile(byUp, 0.5), unit: 'ms' },
  ]
}
