import { SECRET_BYTES_MAX } from '../../api/swarm/validate-blob-spec.ts'
import { ShoalError } from '../../base/errors.ts'
import { HTTP_KEY, httpLabels, secretOf } from '../http-labels.ts'
import type { Texts } from '../model-parts.ts'
import type { SecretModel, StackModel } from '../model.ts'
import { Faults } from './faults.ts'
import { secretVariablesIn } from '../model-service.ts'

/** @returns the program's output. @throws ShoalError `secret-command-failed`, without that output */
export type RunCommand = (argv: Texts, folder: string) => Promise<Uint8Array>

const [CR, LF] = [0x0d, 0x0a]

/**
 * Fills in the data of secrets with `x-command`, and drops those that no service uses. Commands run one after the
 * other and none after a failure, since each may ask for a password.
 * @throws ShoalError `bad-stack-file`
 */
export async function withCommandSecrets(model: StackModel, folder: string, run?: RunCommand): Promise<StackModel> {
  const references = Object.values(model.services).flatMap(each => [
    each.secrets ?? [],
    each.build?.secrets ?? [],
    secretVariablesIn(each),
    ...(each.pre_start ?? []).map(secretVariablesIn),
  ])
  const routes = Object.values(model.services).flatMap(each => httpLabels(each[HTTP_KEY]))
  const used = new Set([...references.flat().map(({ source }) => source), ...routes.map(secretOf)])
  const faults = new Faults()
  const secrets: [string, SecretModel][] = []
  for (const [name, secret] of Object.entries(model.secrets)) {
    const [argv, path] = [secret['x-command'], ['secrets', name, 'x-command']]
    if (argv === undefined) secrets.push([name, secret])
    if (argv === undefined || !used.has(name)) continue
    const data =
      run === undefined
        ? 'commands are not allowed in this deployment; create the secret first, and say "external: true"'
        : await dataOf(argv, folder, run)
    if (typeof data === 'string') faults.add(model.placeOf(path), path, data)
    else secrets.push([name, { ...secret, data }])
    if (run !== undefined) faults.throwAny()
  }
  faults.throwAny()
  return { ...model, secrets: Object.fromEntries(secrets) }
}

/** Returns the command's output without its trailing newline, or an error message. */
async function dataOf(argv: Texts, folder: string, run: RunCommand): Promise<Uint8Array | string> {
  try {
    const output = await run(argv, folder)
    const data = output.at(-1) === LF ? output.subarray(0, output.at(-2) === CR ? -2 : -1) : output
    if (data.length >= SECRET_BYTES_MAX) return `a secret has less than ${SECRET_BYTES_MAX / 1024} KiB`
    return data.length === 0 ? `${argv[0]} printed nothing` : data
  } catch (error) {
    if (error instanceof ShoalError && error.code === 'secret-command-failed') return error.message
    throw error
  }
}
