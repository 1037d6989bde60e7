import { ShoalError } from '../../../base/errors.ts'
import type { HttpRoute, HttpRoutes } from './http-route.ts'
import { badLabelText, shown, type Label } from './http-values.ts'

type Named = Pick<Label, 'name'>

/**
 * Collects diagnostics about a service's labels. Parsers throw only for labels that 0.1.0 refused too, because
 * otherwise a stored service would lose its routes in an upgrade. Other errors are reported here as unsupported.
 */
export class LabelReport {
  readonly #warnings = new Set<string>()
  readonly #unsupported = new Map<string, string>()
  readonly #newer = new Set<string>()
  #noRouterWarning: string | undefined

  /** Warns about a label that has no effect in Traefik either, or asks for what the ingress does anyway. */
  note({ name }: Named, text: string): void {
    this.#warnings.add(`label ${shown(name)}: ${text}`)
  }

  /** Warns that Traefik's labels define no HTTP router. */
  noteNoRouter(text: string): void {
    this.#noRouterWarning = `label traefik.enable: ${text}`
    this.#warnings.add(this.#noRouterWarning)
  }

  unsupported(label: Named, text: string): void {
    this.#add(label, badLabelText(label, text))
  }

  /** Records a label that a node of 0.1.0 refuses or ignores. */
  needsNewerNodes({ name }: Named): void {
    this.#newer.add(name)
  }

  /** Reads a label that 0.1.0 did not check. @returns undefined, and reports the label, if `reader` refuses it */
  attempt<T>(label: Label, reader: (label: Label) => T): T | undefined {
    try {
      return reader(label)
    } catch (error) {
      if (!(error instanceof ShoalError)) throw error
      this.#add(label, error)
      return undefined
    }
  }

  toResult(routes: readonly HttpRoute[]): HttpRoutes {
    return {
      routes,
      warnings: [...this.#warnings],
      ...(this.#noRouterWarning === undefined ? {} : { noRouterWarning: this.#noRouterWarning }),
      unsupported: [...this.#unsupported].map(([name, text]) => ({ name, text })),
      newer: [...this.#newer].filter(name => !this.#unsupported.has(name)),
    }
  }

  #add({ name }: Named, { message }: Error): void {
    if (!this.#unsupported.has(name)) this.#unsupported.set(name, message)
  }
}
