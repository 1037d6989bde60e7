import assert from 'node:assert/strict'
import { Readable } from 'node:stream'
import { test } from 'node:test'
import type { Role } from '../../api/dashboard/access.ts'
import { Query } from '../server/query.ts'
import { array, json, type Reply } from '../server/reply.ts'
import { createAccessCheck } from './access-check.ts'

const HIDDEN = 'hunter2'
const Labels = { 'com.docker.stack.namespace': 'shown', 'shoal.http.auth': HIDDEN }
const process = { Image: 'shown', Env: [HIDDEN], Args: [HIDDEN], Cmd: [HIDDEN], Labels, AddedLater: HIDDEN }
const TaskTemplate = { ContainerSpec: process, LogDriver: { Options: { token: HIDDEN } } }
const service = { Spec: { Labels, TaskTemplate }, PreviousSpec: { TaskTemplate } }
const container = { Config: process, Args: [HIDDEN], State: { Health: { Log: [HIDDEN] } } }
const event = { Type: 'container', Action: `exec_start: login ${HIDDEN}`, Actor: { Attributes: Labels } }

const REPLIES: readonly (readonly [route: string, reply: () => Reply])[] = [
  ['GET /services', () => json([service])],
  ['GET /services/{id}', () => json(service)],
  ['GET /tasks', () => array(Array.from({ length: 101 }), () => ({ Spec: TaskTemplate }))],
  ['GET /tasks/{id}', () => json({ Spec: TaskTemplate, Labels })],
  ['GET /configs', () => json([{ Spec: { Name: 'shown', Data: HIDDEN } }])],
  ['GET /configs/{id}', () => json({ Spec: { Name: 'shown', Data: HIDDEN } })],
  ['GET /secrets', () => json([{ Spec: { Name: 'shown', Driver: { Options: { token: HIDDEN } } } }])],
  ['GET /networks', () => json([{ Name: 'shown', Options: { token: HIDDEN } }])],
  ['GET /info', () => json({ Name: 'shown', HttpProxy: HIDDEN, Swarm: { Cluster: { Spec: HIDDEN } } })],
  ['GET /containers/json', () => json([{ Command: HIDDEN, Labels }])],
  ['GET /containers/{id}/json', () => json(container)],
  [
    'GET /containers/{id}/json',
    () => ({ kind: 'answer', status: 200, headers: {}, stream: Readable.from(Buffer.from(JSON.stringify(container))) }),
  ],
  [
    'GET /events',
    () => ({ kind: 'lines', progress: false, values: Readable.from([{ ...event, status: event.Action }]) }),
  ],
]

async function textFor(role: Role, route: string, handle: () => Reply): Promise<string> {
  const caller = { role, via: 'tcp', name: () => 'ada' }
  const { signal } = new AbortController()
  const call = { caller, route, params: {}, query: new Query(''), signal, nameInBody: () => undefined }
  const reply = await createAccessCheck(() => {})(call, handle)
  if (reply.kind === 'answer') return String(await reply.stream.toArray())
  if (reply.kind === 'lines') return JSON.stringify(await Readable.from(reply.values).toArray())
  return JSON.stringify(reply.kind === 'array' ? [...reply.items] : reply)
}

test('only admins see environments, commands, labels, contents and options', async () => {
  for (const [route, reply] of REPLIES)
    for (const role of ['viewer', 'operator', 'admin'] as const) {
      const text = await textFor(role, route, reply)
      assert.deepEqual([text.includes('shown'), text.includes(HIDDEN)], [true, role === 'admin'], `${role} ${route}`)
    }
})

test('a reply that cannot be filtered is not sent', async () => {
  await assert.rejects(
    textFor('viewer', 'GET /services', () => ({ kind: 'text', status: 200, body: HIDDEN })),
    /cannot be filtered/,
  )
})
