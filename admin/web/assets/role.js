// What a role may do. The API decides; the page offers nothing that would be refused, and says why.
const ranks = ["viewer", "operator", "admin"];
let mine = ranks[0];

export function become(role) {
  mine = role;
}

export const may = (least) => ranks.indexOf(mine) >= ranks.indexOf(least);

export const why = (least) => `This needs the role ${least}. You have the role ${mine}.`;

// limits says in short what somebody may not.
export const limits = () => ({ viewer: "read-only", operator: "cannot change the configuration" })[mine] ?? "";
