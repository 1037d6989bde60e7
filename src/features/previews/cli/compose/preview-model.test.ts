import assert from 'node:assert/strict'
import test from 'node:test'
import { loadTexts, type FileTexts } from '../../../../../test/support/stack-files.ts'
import type { StackRequest } from '../../../../api/engine/stack-json.ts'
import { readHttpRoutes } from '../../../../api/swarm/http/read-http-routes.ts'
import { previewSlug } from '../../../../api/swarm/labels/preview.ts'
import { convertStack } from '../../../../compose/convert/convert-stack.ts'
import { previewHost, type Wildcard } from './hosts.ts'
import { previewModel } from './preview-model.ts'

const ID = 'abcdefghij'
const FILE = 'stack2.yaml'
const WILDCARD: Wildcard = { domain: 'preview.example.com', tls: 'auto' }

/** `own` is the content of the override file. */
async function preview(main: string, own = '', more: FileTexts = {}, wildcards = [WILDCARD]) {
  const files = { 'stack1.yaml': main, ...(own !== '' && { [FILE]: own }), ...more }
  const plan = { of: 'shop', slug: 'pr-42', id: ID, file: FILE, domains: { wildcards } }
  const options = { dialect: 'compose', previewFile: FILE, envFiles: [] } as const
  previewModel(await loadTexts(files, { ...options, omitsData: true }), plan)
  const { stack, model } = previewModel(await loadTexts(files, options), plan)
  const { request } = convertStack({ stack, model, isShoal: true })
  return { model, request, notes: model.warnings.join('\n'), web: request.Services?.[0] ?? {} }
}

const web = (keys: string, top = ''): string => `services: {web: {image: nginx, ${keys}}}\n${top}`
const patch = (keys: string): string => `services: {web: {${keys}}}`

function routesOf({ Services }: StackRequest): readonly string[] {
  return (Services ?? []).flatMap(({ Labels }) =>
    readHttpRoutes(Labels ?? {}).routes.map(
      ({ host, path, port, tls }) => `${host}${path} ${port} ${JSON.stringify(tls)}`,
    ),
  )
}

test('names as CI gives them become short labels, and long ones stay apart', () => {
  assert.deepEqual(['pr-42', 'feature/Login_page', ' Fix/Café ', '42'].map(previewSlug), [
    'pr-42',
    'feature-login-page',
    'fix-cafe',
    '42',
  ])
  const names = [
    'dependabot/npm_and_yarn/left-pad-1.3.0',
    'dependabot/npm_and_yarn/left-pad-1.3.1',
    '修正',
    '機能',
    'é',
  ]
  const slugs = names.map(previewSlug)
  assert.equal(new Set(slugs).size, names.length)
  for (const slug of slugs) assert.match(slug, /^(?!.*--)[a-z0-9](?:[a-z0-9-]{0,22}[a-z0-9])?$/)
  assert.throws(() => previewSlug(''), /is empty/)
  assert.throws(() => previewSlug('//'), /needs a letter or a digit/)
})

test("a host name moves under a wildcard of its own domain, or else below production's name", () => {
  const under = (host: string, ...domains: readonly string[]): string =>
    previewHost(host, 'pr-42', { wildcards: domains.map(domain => ({ domain, tls: 'auto' })) }).host
  assert.equal(under('shop.example.com'), 'pr-42.shop.example.com')
  assert.equal(under('shop.example.com', 'example.com'), 'shop--pr-42.example.com')
  assert.equal(
    under('api.shop.example.com', 'example.com', 'preview.example.com'),
    'api-shop--pr-42.preview.example.com',
  )
  assert.equal(under('example.com', 'example.com'), 'example-com--pr-42.example.com')
  assert.equal(under('*.shop.example.com', 'shop.example.com'), 'any--pr-42.shop.example.com')
  assert.equal(under('my.example.com', 'example.com'), 'my-preview--pr-42.example.com')
  assert.equal(under('shop.example.com', 'bank.com'), 'pr-42.shop.example.com')
  assert.equal(under('shop.co.uk', 'bank.co.uk'), 'pr-42.shop.co.uk')
  assert.equal(under(`${'a'.repeat(63)}.example.com`, 'example.com').indexOf('.'), 63)
  assert.equal(
    previewHost('shop.example.com', '7', { given: 'dev.test', wildcards: [] }).host,
    'shop-example-com--7.dev.test',
  )
})

test('routes keep the port that was published, and lose what belongs to production', async () => {
  const forms = [
    'x-shoal-http: shop.example.com',
    'x-shoal-http: {host: [Shop.Example.com], www: add, tls: "secret:production"}',
    'deploy: {labels: {shoal.http: shop.example.com, caddy: shop.example.com, shoal.takes-routes-from: old_web}}',
    'deploy: {labels: [traefik.enable=true, "traefik.http.routers.a.rule=Host(`shop.example.com`)", ' +
      'traefik.http.routers.a.tls=true]}',
  ]
  for (const form of forms) {
    const { request, notes, web: service } = await preview(web(`ports: ["8080:3000"], ${form}`), patch('init: true'))
    assert.deepEqual(routesOf(request), ['shop--pr-42.preview.example.com/ 3000 "auto"'], form)
    assert.equal(service.EndpointSpec?.Ports, undefined)
    assert.equal(service.Labels?.['shoal.takes-routes-from'], undefined)
    assert.equal(service.Labels?.['caddy'], undefined)
    assert.match(notes, /no published ports: web/)
  }
})

test('a wildcard from a secret is shared too', async () => {
  const wildcards = [{ domain: 'example.com', tls: 'secret:star' }]
  const { request } = await preview(web('x-shoal-http: {host: shop.example.com, port: 80}'), '', {}, wildcards)
  assert.deepEqual(routesOf(request), ['shop--pr-42.example.com/ 80 {"secret":"star"}'])
})

test('a host name in the file for previews stays as it is', async () => {
  const main = web('x-shoal-http: {host: shop.example.com, port: 80}')
  for (const own of ['x-shoal-http: {host: pr.example.org}', 'x-shoal-http: pr.example.org'])
    assert.deepEqual(routesOf((await preview(main, patch(own))).request), ['pr.example.org/ 80 "auto"'], own)
  const listed = (host: string): string => `deploy: {labels: [shoal.http=${host}, shoal.http.port=80]}`
  const { request } = await preview(web(listed('shop.example.com')), patch(listed('pr.example.org')))
  assert.deepEqual(routesOf(request), ['pr.example.org/ 80 "auto"'])
})

test("Traefik's names differ from production's, and a rule that cannot be rewritten is refused", async () => {
  const labels = (rule: string): string =>
    `deploy: {labels: {traefik.http.routers.a.rule: "${rule}", traefik.http.routers.a.service: s, ` +
    'traefik.http.routers.a.middlewares: "m@swarm,sso@file", traefik.http.middlewares.m.compress: "true", ' +
    'traefik.http.services.s.loadbalancer.server.port: "80"}}'
  const { Labels = {} } = (await preview(web(labels('Host(`shop.example.com`) && PathPrefix(`/a`)')))).web
  assert.deepEqual(
    Object.entries(Labels ?? {}).filter(([name]) => name.startsWith('traefik.')),
    [
      ['traefik.http.routers.a-shop-pr-42.rule', 'Host(`shop--pr-42.preview.example.com`) && PathPrefix(`/a`)'],
      ['traefik.http.routers.a-shop-pr-42.service', 's-shop-pr-42'],
      ['traefik.http.routers.a-shop-pr-42.middlewares', 'm-shop-pr-42@swarm,sso@file'],
      ['traefik.http.middlewares.m-shop-pr-42.compress', 'true'],
      ['traefik.http.services.s-shop-pr-42.loadbalancer.server.port', '80'],
    ],
  )
  for (const rule of ['PathPrefix(`/`)', 'HostRegexp(`.+`)'])
    await assert.rejects(preview(web(labels(rule))), /stack1\.yaml:1:\d+: .*could match production's requests/)
})

test('a preview has one replica, and no schedule, autoscaling, backup or copy', async () => {
  const { request, notes } = await preview(`
services:
  web: {image: a, deploy: {replicas: 5, labels: {swarm.autoscaler: "true", swarm.autoscaler.max: "9"}}}
  agent: {image: a, deploy: {mode: global}}
  off: {image: a, scale: 0}
  mail:
    image: a
    deploy: {mode: replicated-job, labels: {swarm.cronjob.enable: "true", swarm.cronjob.schedule: "@daily"}}
  db: {image: a, volumes: [data:/d], deploy: {labels: {shoal.volume.backup: repository, shoal.volume.copies: "1"}}}
volumes: {data: {labels: {shoal.volume.copies: "2"}}}`)
  assert.deepEqual(
    request.Services?.map(({ Mode }) => Mode?.Replicated?.Replicas ?? (Mode?.Replicated ? 1 : Mode)),
    [1, 1, 0, 0, 1],
  )
  assert.doesNotMatch(JSON.stringify(request), /autoscaler|cronjob|shoal\.volume/)
  for (const told of [
    /one replica: web, agent/,
    /no autoscaling: web/,
    /no schedule.*: mail/,
    /copies: db, volume data/,
  ])
    assert.match(notes, told)
  const named = await preview(web('deploy: {replicas: 5}'), patch('deploy: {replicas: 2}'))
  assert.equal(named.web.Mode?.Replicated?.Replicas, 2)
})

test("networks and volumes are the preview's own, whatever production's are", async () => {
  const main = web(
    'volumes: [va:/a, vb:/b, vc:/c, {type: cluster, source: vd, target: /d}], ' +
      'networks: {x: {ipv4_address: 10.5.0.5}, y: {}}',
    `volumes:
  va: {external: true}
  vb: {name: live}
  vc: {driver_opts: {type: none, o: bind, device: /srv/live}}
  vd: {driver: csi, x-cluster-spec: {group: live}}
networks:
  x: {name: live, ipam: {config: [{subnet: 10.5.0.0/24}]}}
  y: {external: true, name: live-proxy}`,
  )
  const { request, web: service } = await preview(main, 'volumes: {va: {}}\nnetworks: {y: {}}')
  assert.doesNotMatch(JSON.stringify(request), /live|10\.5\.|csi/)
  assert.deepEqual(
    service.TaskTemplate?.ContainerSpec?.Mounts?.map(({ Type, Source }) => `${Type} ${Source}`),
    ['a', 'b', 'c', 'd'].map(key => `volume shop-pr-42_v${key}-shoal-preview-${ID}`),
  )
  assert.deepEqual(
    request.Networks?.map(({ Name }) => Name),
    ['shop-pr-42_x', 'shop-pr-42_y'],
  )
  const shared = await preview(
    main,
    'volumes: {va: {external: true}}\nnetworks: {y: {external: true, name: live-proxy}}',
  )
  assert.equal(shared.web.TaskTemplate?.ContainerSpec?.Mounts?.[0]?.Source, 'va')
  assert.equal(shared.web.TaskTemplate.Networks?.[0]?.Target, 'live-proxy')
  await assert.rejects(preview(main, 'volumes: {vb: {name: other}}'), /volumes\.vb\.name: .*"external: true"/)
})

test('what opens the host is refused, until the file for previews repeats it', async () => {
  const keys = [
    ...['volumes: [/srv/uploads:/u]', 'volumes: ["/var/run/docker.sock:/s:ro"]', 'volumes: ["./.env:/app/.env:ro"]'],
    ...['privileged: true', 'network_mode: host', 'pid: host', 'use_api_socket: true', 'devices: [/dev/sda]'],
    'volumes: [{type: cluster, source: "group:live", target: /d}]',
  ]
  for (const key of keys) {
    await assert.rejects(preview(web(key), patch('init: true')), /stack1\.yaml:1:\d+: .*repeat it in stack2\.yaml/, key)
    assert.equal((await preview(web(key), patch(key))).request.Services?.length, 1)
  }
  const harmless = await preview(web('volumes: ["/etc/localtime:/etc/localtime:ro", "./site:/site:ro"]'))
  assert.equal(harmless.web.TaskTemplate?.ContainerSpec?.Mounts?.length, 2)
})

test("production's secrets are refused, and the remedy in the message works", async () => {
  const sources = ['file: ./live', 'environment: LIVE', 'external: true', 'driver: vault', 'x-command: [vault, read]']
  for (const source of sources) {
    const main = web('secrets: [key]', `secrets: {key: {${source}}, unused: {file: ./missing}}`)
    const refusal = await preview(main).then(String, (error: Error) => error.message)
    const remedy = /such as "(.*?)"/.exec(refusal)?.[1] ?? assert.fail(refusal)
    const { request } = await preview(main, remedy, { 'key.preview': 'test' })
    assert.deepEqual(
      request.Secrets?.map(({ Name, Data }) => [Name, Data]),
      [['shop-pr-42_key', btoa('test')]],
    )
  }
  const reset = await preview('services: {web: {image: a}, mail: {image: a, pid: host}}', 'services:\n  mail: !reset\n')
  assert.deepEqual(Object.keys(reset.model.services), ['web'])
  const external = 'secrets: {key: {external: true}}'
  assert.match((await preview(web('secrets: [key]', external), external)).notes, /shared.*: secret key/)
  await assert.rejects(preview(web('configs: [c]', 'configs: {c: {external: true}}')), /production's config/)
  await assert.rejects(
    preview(web('x-shoal-http: {host: a.test, port: 80, auth: "secret:users"}')),
    /secret is production's/,
  )
  const { request } = await preview(web('configs: [c]', 'configs: {c: {name: live, content: text}}'))
  assert.equal(request.Configs?.[0]?.Name, 'shop-pr-42_c')
})

test('environment files of production are read only if the file for previews names them', async () => {
  const [main, live] = [web('env_file: app.env'), { 'app.env': 'KEY=live' }]
  const variables = async (own: string, more: FileTexts): Promise<unknown> =>
    (await preview(main, own, { ...live, ...more })).web.TaskTemplate?.ContainerSpec?.Env
  await assert.rejects(variables(patch('init: true'), {}), /does not read app\.env.*create app\.env\.preview/)
  assert.deepEqual(await variables('', { 'app.env.preview': 'KEY=test' }), ['KEY=test'])
  assert.deepEqual(await variables(patch('env_file: other.env'), { 'other.env': 'OTHER=1' }), ['OTHER=1'])
  assert.deepEqual(await variables(patch('env_file: app.env'), {}), ['KEY=live'])
  const included = { 'sub/c.yaml': web('environment: {KEY: "${KEY:-unset}"}'), 'sub/.env': 'KEY=live' }
  const { web: service } = await preview('include: [sub/c.yaml]', '', included)
  assert.deepEqual(service.TaskTemplate?.ContainerSpec?.Env, ['KEY=unset'])
})

test("built images get the preview's names, also in services that only run them", async () => {
  const { model } = await preview(`
services:
  web: {image: registry.example.com/shop, build: {context: ., tags: [shop:stable], cache_to: [registry.example.com/c]}}
  worker: {image: "registry.example.com/shop:latest"}
  db: {image: "postgres:17"}`)
  const own = `shop-pr-42_web-shoal-preview-${ID}`
  assert.deepEqual(
    Object.values(model.services).map(({ image }) => image),
    [own, own, 'postgres:17'],
  )
  assert.deepEqual(Object.keys(model.services['web']?.build ?? {}), ['context'])
})

test("a variable with production's host name is pointed out", async () => {
  const variables = 'environment: {URL: "https://shop.example.com/", FROM: mail@shop.example.com}'
  const { notes } = await preview(web(`x-shoal-http: {host: shop.example.com, port: 80}, ${variables}`))
  assert.match(notes, /SHOAL_PREVIEW_URL.*: URL of web$/m)
})

test('a preview drops the sources of ports that it does not publish, and keeps those of its own', async () => {
  const labels = 'deploy: {labels: {shoal.ports.allow: 10.0.0.0/8, shoal.ports.8080.allow: 192.0.2.7}}'
  const main = web(`ports: ['8080:80'], ${labels}`)
  const restricting = async (own: string): Promise<readonly string[]> =>
    Object.keys((await preview(main, own)).web.Labels ?? {}).filter(name => name.startsWith('shoal.ports'))
  assert.deepEqual(await restricting(''), [])
  assert.deepEqual(await restricting(patch("ports: ['9090:80']")), ['shoal.ports.allow'])
})

test("a preview's variable gets no secret of production unless the override file says so", async () => {
  const variable = (name: string): string => `environment: {URL: 'secret://${name}'}`
  const main = web(variable('url'))
  const sourceIn = async (own: string) =>
    (await preview(main, own, { own: 'x' })).web.TaskTemplate?.ContainerSpec?.Secrets?.[0]?.SecretName
  await assert.rejects(preview(main), /environment.URL: this is production's secret/)
  await assert.rejects(preview(web(variable('url'), 'secrets: {url: {external: true}}')), /production's secret/)
  assert.equal(await sourceIn('secrets: {url: {file: ./own}}'), 'shop-pr-42_url')
  assert.equal(await sourceIn(patch(variable('staging-url'))), 'staging-url')
})
