import sortedBtree from 'sorted-btree'
import { bulkLoad } from 'sorted-btree/extended/bulkLoad.js'

/**
 * The class is the default export of a CommonJS module. Node gives the module instead of it, and the transform of the
 * tests gives the class.
 */
const BTree = sortedBtree.default ?? sortedBtree

/** A node of sorted-btree, which does not export its type. The tests compare what is counted with the real heap. */
interface Node<K> {
  readonly keys: readonly K[]
  readonly values: readonly unknown[]
  readonly children?: readonly Node<K>[]
  /** A copy may have this node, and with it all below. */
  readonly isShared?: boolean
  /** With `failXor` 0: where the key is, or would be. */
  indexOf(key: K, failXor: number, compare: (a: K, b: K) => number): number
}

/** What V8 needs for a node with its two lists, which have room to grow, and for each key in it. */
const NODE_BYTES = 400
const SLOT_BYTES = 16

/** The load factor that takes the least memory. */
const FULL_NODES = 1

const bytesOf = <K>({ keys }: Node<K>): number => NODE_BYTES + SLOT_BYTES * keys.length

function* leavesBelow<K>({ keys, values, children }: Node<K>): Generator<readonly unknown[], undefined> {
  if (children !== undefined) for (const child of children) yield* leavesBelow(child)
  // An empty leaf has a list of values that it shares with other trees.
  else if (keys.length > 0) yield values
}

/**
 * A sorted map that is copied in constant time, and counts what that costs later. A copy shares all nodes. A write
 * replaces the shared nodes on the way to its key, and the copy keeps the old ones: about 1 KiB for a write of a few
 * bytes.
 */
export class Tree<K, V> extends BTree<K, V> {
  /** The bytes of all nodes that were ever replaced here while a copy may still have had them. */
  replacedBytes = 0
  private wasCopied = false

  constructor(compare: (a: K, b: K) => number, nodeSize?: number) {
    super(undefined, compare, nodeSize)
  }

  /** Fills an empty tree as {@link set} would, but without any search if the keys ascend. */
  load(keys: K[], values: V[]): void {
    try {
      Object.assign(this, bulkLoad(keys, values, this.maxNodeSize, this._compare, FULL_NODES))
    } catch {
      // The keys are in another order, or one stands twice.
      for (const [at, key] of keys.entries()) this.set(key, values[at] as V)
    }
  }

  copy(): Tree<K, V> {
    this.wasCopied = true
    return Object.assign(new Tree<K, V>(this._compare, this.maxNodeSize), this.clone())
  }

  /** The values in order, a leaf at a time. It is not for a tree whose values are undefined, which stores none. */
  leaves(): Iterable<readonly V[]> {
    return leavesBelow(Reflect.get(this, '_root')) as Iterable<readonly V[]>
  }

  override set(key: K, value: V): boolean {
    if (this.wasCopied) this.countWayTo(key)
    return super.set(key, value)
  }

  override delete(key: K): boolean {
    if (this.wasCopied) this.countWayTo(key)
    return super.delete(key)
  }

  private countWayTo(key: K): void {
    let node: Node<K> | undefined = Reflect.get(this, '_root')
    let isShared = false
    while (node !== undefined) {
      isShared ||= node.isShared === true
      if (isShared) this.replacedBytes += bytesOf(node)
      const children: Node<K>['children'] = node.children
      if (children === undefined) return
      const at = Math.min(node.indexOf(key, 0, this._compare), children.length - 1)
      node = children[at]
      if (node?.keys.length !== this.maxNodeSize) continue
      // A full node passes a key on to a neighbour that has room, which is then replaced too.
      const neighbour = [children[at - 1], children[at + 1]].find((one) => one && one.keys.length < this.maxNodeSize)
      if (neighbour !== undefined && (isShared || neighbour.isShared)) this.replacedBytes += bytesOf(neighbour)
    }
  }
}
