/** Builds for several platforms at once, and what registries get to know about builds. */
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { BuildxUser } from '../../../support/current-clients.ts'
import { unpackCurrentDocker } from '../../../support/current-docker.ts'
import { DebianRegistry, hasRegistry } from '../../../support/debian-registry.ts'
import { Lab } from '../../../support/lab.ts'
import { canRunContainers } from '../../end-to-end/engine-fixture.ts'

await unpackCurrentDocker()
const skip = canRunContainers() && hasRegistry() ? false : 'needs root, a runtime and docker-registry'
const REGISTRY = 'localhost:5000'
const [OWN, OTHER] = process.arch === 'arm64' ? ['arm64', 'amd64'] : ['amd64', 'arm64']
const BOTH = 'linux/amd64,linux/arm64'
let lab: Lab
let user: BuildxUser
const owned: AsyncDisposable[] = []

before(async () => {
  if (skip !== false) return
  lab = await Lab.up('shoalplatforms', 1)
  owned.push(lab)
  owned.push(await DebianRegistry.start(lab, 1, { address: '127.0.0.1', port: 5000 }))
  user = new BuildxUser(lab)
})
after(async () => {
  for (const each of owned.splice(0).reverse()) await each[Symbol.asyncDispose]()
})

interface Entry {
  readonly mediaType: string
  readonly digest: string
  readonly platform?: { readonly architecture: string }
  readonly annotations?: Readonly<Record<string, string>>
}
interface Document {
  readonly manifests: readonly Entry[]
  readonly layers: readonly Entry[]
}
/** As a client that takes lists sees it. */
const manifest = async (name: string, reference: string): Promise<Document> => {
  const accept = ['index', 'manifest'].map(kind => `application/vnd.oci.image.${kind}.v1+json`).join(',')
  const url = `http://127.0.0.1:5000/v2/${name}/manifests/${reference}`
  return JSON.parse((await lab.lab('exec', '1', 'curl', '-sf', '-H', `Accept: ${accept}`, url)).stdout) as Document
}
const platforms = ({ manifests }: Document): readonly (string | undefined)[] =>
  manifests.map(({ platform }) => platform?.architecture)

test('docker build --push --platform pushes an index, from which each platform gets its image', { skip }, async () => {
  user.write({
    Dockerfile: [
      'FROM --platform=$BUILDPLATFORM busybox AS made',
      'ARG TARGETARCH',
      'RUN echo "for $TARGETARCH" >/made',
      'FROM scratch',
      'COPY --from=made /bin /bin',
      'COPY --from=made /made /',
      'CMD ["cat", "/made"]',
    ],
  })
  const name = `${REGISTRY}/several`
  const output = await user.ok('build', '--platform', BOTH, '--provenance=false', '--push', '-t', name, '.')
  assert.match(output, /\[linux\/amd64 made 2\/2\] RUN/)
  assert.match(output, /\[linux\/arm64 made 2\/2\] RUN/)
  assert.deepEqual(platforms(await manifest('several', 'latest')), ['amd64', 'arm64'])
  assert.equal(await lab.ok(1, 'run', '--rm', name), `for ${OWN}`)
  // No image of another platform stays without a name.
  assert.equal(await lab.ok(1, 'images', '-q', '-f', 'dangling=true'), '')
  await lab.ok(1, 'rmi', name)
  assert.equal(await lab.ok(1, 'run', '--rm', name), `for ${OWN}`)
  await lab.ok(1, 'rmi', name)
  await lab.ok(1, 'pull', '--platform', `linux/${OTHER}`, name)
  assert.equal(await lab.ok(1, 'inspect', '-f', '{{.Architecture}}', name), OTHER)

  // Each platform of the next build takes its own base.
  await lab.ok(1, 'pull', name)
  user.write({ Next: [`FROM ${name}`, 'COPY Next /'] })
  await user.ok('build', '--platform', BOTH, '-f', 'Next', '--provenance=false', '--push', '-t', `${name}:next`, '.')
  const layersOf = async (tag: string): Promise<readonly (readonly string[])[]> => {
    const all = await Promise.all(
      (await manifest('several', tag)).manifests.map(({ digest }) => manifest('several', digest)),
    )
    return all.map(({ layers }) => layers.map(({ digest }) => digest))
  }
  const [bases, next] = [await layersOf('latest'), await layersOf('next')]
  for (const [at, base] of bases.entries()) assert.deepEqual(next[at]?.slice(0, -1), base)
  assert.notDeepEqual(bases[0], bases[1])
  assert.equal(await lab.ok(1, 'inspect', '-f', '{{.Architecture}}', name), OWN)
})

test('a build for several platforms gives an OCI archive or folders, and the store one image', { skip }, async () => {
  const unnamed = await lab.ok(1, 'images', '-q', '-f', 'dangling=true')
  user.write({
    Dockerfile: [
      'FROM scratch',
      'ARG TARGETPLATFORM',
      'COPY <<EOF /at/platform',
      '$TARGETPLATFORM',
      'EOF',
      'COPY Dockerfile /',
    ],
    'compose.yaml': `services: {web: {image: composed, build: {context: ., platforms: [${BOTH}]}}}`,
    'bake.json': JSON.stringify({ target: { default: { platforms: BOTH.split(','), tags: ['baked'] } } }),
  })
  await user.ok('build', '--platform', BOTH, '-o', 'out', '.')
  for (const platform of ['linux/amd64', 'linux/arm64'])
    assert.equal(
      readFileSync(join(user.folder, 'out', platform.replace('/', '_'), 'at/platform'), 'utf8'),
      `${platform}\n`,
    )
  await user.ok('build', '--platform', BOTH, '--provenance=false', '-o', 'type=oci,dest=all.tar', '-t', 'all', '.')
  await user.sh('mkdir -p layout && tar x -C layout -f all.tar')
  const layout = (path: string): Document =>
    JSON.parse(readFileSync(join(user.folder, 'layout', path), 'utf8')) as Document
  const [top] = layout('index.json').manifests
  assert.deepEqual(platforms(layout(`blobs/${top?.digest.replace(':', '/')}`)), ['amd64', 'arm64'])
  assert.match(
    (await user.docker('build', '--platform', BOTH, '-o', 'type=docker,dest=x', '.')).stderr,
    /manifest lists/,
  )

  // The client itself refuses this for a daemon without containerd's image store.
  assert.match((await user.docker('build', '--platform', BOTH, '--load', '.')).stderr, /manifest lists/)
  const loaded = await user.ok('build', '--platform', BOTH, '-t', 'loaded', '.')
  assert.match(loaded, new RegExp(`only linux/${OWN} is kept here`))
  await user.ok('compose', 'build')
  await user.ok('buildx', 'bake', '-f', 'bake.json')
  for (const name of ['loaded', 'composed', 'baked'])
    assert.equal(await lab.ok(1, 'inspect', '-f', '{{.Architecture}}', name), OWN)
  assert.equal(await lab.ok(1, 'images', '-q', '-f', 'dangling=true'), unnamed)
})

test('a step that another platform needs emulation for is refused with the remedy', { skip }, async () => {
  user.write({
    Dockerfile: ['FROM --platform=$BUILDPLATFORM busybox AS own', 'FROM scratch', 'COPY --from=own / /', 'RUN true'],
  })
  const { stderr } = await user.docker('build', '--platform', BOTH, '.')
  assert.match(stderr, new RegExp(`RUN for linux/${OTHER} needs emulation.*install qemu-user-static`))
})

interface Statement {
  readonly predicateType: string
  readonly subject: readonly { readonly name: string; readonly digest: { readonly sha256: string } }[]
  readonly predicate: {
    readonly buildDefinition: {
      readonly externalParameters: { readonly request: { readonly args: Readonly<Record<string, string>> } }
      readonly resolvedDependencies: readonly { readonly uri: string }[]
    }
  }
}

test('a pushed image tells how it was built, without the values of build arguments', { skip }, async () => {
  const name = `${REGISTRY}/told`
  user.write({ Dockerfile: ['FROM busybox', 'ARG WHO', 'RUN echo "$WHO" >/who'] })
  const statementOf = async (...options: readonly string[]): Promise<Statement> => {
    await user.ok('build', '--build-arg', 'WHO=someone', ...options, '--push', '-t', name, '.')
    const [image, attestation] = (await manifest('told', 'latest')).manifests
    assert(image !== undefined && attestation !== undefined)
    assert.equal(attestation.annotations?.['vnd.docker.reference.digest'], image.digest)
    const [layer] = (await manifest('told', attestation.digest)).layers
    const url = `http://127.0.0.1:5000/v2/told/blobs/${layer?.digest}`
    const statement = JSON.parse((await lab.lab('exec', '1', 'curl', '-sf', url)).stdout) as Statement
    assert.equal(`sha256:${statement.subject[0]?.digest.sha256}`, image.digest)
    return statement
  }
  const { predicateType, subject, predicate } = await statementOf()
  assert.equal(predicateType, 'https://slsa.dev/provenance/v1')
  assert.equal(subject[0]?.name, `pkg:docker/${name}@latest?platform=linux%2F${OWN}`)
  assert.match(predicate.buildDefinition.resolvedDependencies[0]?.uri ?? '', /^pkg:docker\/busybox@latest/)
  assert.equal(predicate.buildDefinition.externalParameters.request.args['build-arg:WHO'], undefined)
  const detailed = await statementOf('--provenance=mode=max')
  assert.equal(detailed.predicate.buildDefinition.externalParameters.request.args['build-arg:WHO'], 'someone')
  await lab.ok(1, 'rmi', name)
  assert.equal(await lab.ok(1, 'run', '--rm', name, 'cat', '/who'), 'someone')
  assert.match((await user.docker('build', '--sbom=true', '.')).stderr, /--sbom is not supported by shoal/)
})
