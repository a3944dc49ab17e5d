// Pictures are hidden until the moderator asks for them, once per visit.

let opened = false;

export const isOpen = () => opened;
export const open = () => {
  opened = true;
};
