import type { LintContext } from './lint/lint-dockerfile.ts'
import { lintDockerfile } from './lint/lint-dockerfile.ts'
import { listTargets, outlineDockerfile } from './outline.ts'

/** What clients ask of a Dockerfile without building it (option `requestid`): `--check`, `--call`. */
const SUBREQUESTS = {
  'frontend.lint': 'Lint a Dockerfile',
  'frontend.outline': 'List all parameters current build target supports',
  'frontend.targets': 'List all targets current build supports',
  'frontend.subrequests.describe': 'List available subrequest types',
} as const

export type Subrequest = keyof typeof SUBREQUESTS

export function isSubrequest(id: string): id is Subrequest {
  return id in SUBREQUESTS
}

const VERSION = '1.0.0'

/**
 * Answers a subrequest: the metadata of the result, with its JSON in `result.json`.
 * @param filename the Dockerfile's name, for messages
 * @throws `bad-dockerfile` and others; frontend.lint returns such errors in `buildError` instead
 */
export function answerSubrequest(
  id: Subrequest,
  text: string,
  context: LintContext & { readonly filename: string },
): Readonly<Record<string, string>> {
  const data = Buffer.from(text).toString('base64')
  switch (id) {
    case 'frontend.lint': {
      const { findings, error } = lintDockerfile(text, { ...context, allStages: context.stage === '' })
      const result = {
        warnings: findings,
        sources: [{ filename: context.filename, language: 'Dockerfile', data }],
        ...(error === undefined ? {} : { buildError: error }),
      }
      return { ...answer(result), 'result.statuscode': findings.length > 0 || error !== undefined ? '1' : '0' }
    }
    case 'frontend.outline':
      return answer({ ...outlineDockerfile(text, context), sources: [data] })
    case 'frontend.targets':
      return answer({ targets: listTargets(text), sources: [data] })
    default:
      return answer(
        Object.entries(SUBREQUESTS).map(([name, description]) => ({
          name,
          version: VERSION,
          type: 'rpc',
          description,
          opts: name === 'frontend.outline' ? [{ name: 'target', description: 'Target build stage' }] : [],
          metadata: [{ name: 'result.json' }, ...(name === 'frontend.lint' ? [{ name: 'result.statuscode' }] : [])],
        })),
      )
  }
}

function answer(result: unknown): Readonly<Record<string, string>> {
  return { 'result.json': JSON.stringify(result, undefined, 2), version: VERSION }
}
