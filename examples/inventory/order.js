/**
 * Takes one piece out of the stock and writes down the order, both or neither. No lock is needed: if somebody else
 * has changed the stock in between, the function runs again.
 * @param id names the order, so that it counts once if it is repeated after an error
 * @returns whether there was one left
 */
export const order = (citizen, item, id) =>
  citizen.atomically(async (tx) => {
    if ((await tx.get(`orders/${id}`)).value !== null) return true
    const stock = citizen.json('stock/').in(tx)
    const { value: left } = await stock.get(item)
    if (left === null || left < 1) return false
    stock.put(item, left - 1)
    tx.put(`orders/${id}`, item)
    return true
  })
