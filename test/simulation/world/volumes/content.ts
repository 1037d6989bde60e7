/** The model of what a volume holds. */

/** The data that began in one empty volume, with all its copies. */
export interface Lineage {
  /** The volume in which it began, and where. */
  readonly title: string
  /** Grows when the data continues from an older state. Writes to earlier branches are lost. */
  branch: number
  /** The count of the last write to the present branch. */
  newest: number
}

/** The one file of a volume, or of a copy. */
export class Content {
  readonly lineage: Lineage
  branch: number
  /** Increases with each write. */
  count: number
  /** A person has removed its volume by name. */
  isNamed = false
  /** It has been restored and not written since, so a repository still has it. */
  isBackedUp = false

  constructor(lineage: Lineage, branch = lineage.branch, count = lineage.newest) {
    this.lineage = lineage
    this.branch = branch
    this.count = count
  }

  get isNewest(): boolean {
    return this.branch === this.lineage.branch && this.count === this.lineage.newest
  }

  get title(): string {
    return `write ${this.count} of ${this.lineage.title}`
  }

  copy(): Content {
    return new Content(this.lineage, this.branch, this.count)
  }

  write(): void {
    this.isBackedUp = false
    this.count = this.branch === this.lineage.branch ? ++this.lineage.newest : this.count + 1
  }

  /** Makes this the newest state of its lineage, and gives up the writes that it lacks. */
  takeOver(): void {
    this.branch = ++this.lineage.branch
    this.count = ++this.lineage.newest
  }
}
