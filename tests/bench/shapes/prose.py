"""Sentences for the text rows: customers' reviews and notes of a shop."""

ENGLISH = (
    "The parcel arrived two days early, and nothing in it was damaged.",
    "Our dog ignored the new bed for a week, but now he won't leave it.",
    'The label says "machine washable", yet the cover shrank at 40 degrees.',
    "I ordered size M and had to exchange it; the shop paid for the return.",
    "Setting up the aquarium took about 90 minutes, including the filter.",
    "Would I buy it again? Probably, although the price has gone up since May.",
    "The instructions are short and clear, with a picture for every step.",
    "Please leave the box with the neighbour if nobody answers the door.",
    "After three months of daily use the handle is as firm as on the first day.",
    "Good value.\nThe colour is a little darker than in the photograph.",
)

RUSSIAN = (
    "Посылка пришла на два дня раньше срока, упаковка целая.",
    "Кот сначала боялся новой лежанки, а теперь спит только в ней.",
    "На этикетке написано «можно стирать», но при 40 градусах чехол сел.",
    "Заказывала размер M, пришлось обменять; доставку оплатил магазин.",
    "На сборку аквариума вместе с фильтром ушло примерно полтора часа.",
    "Куплю ли ещё раз? Пожалуй, да, хотя с мая цена заметно выросла.",
    "Инструкция короткая и понятная, к каждому шагу есть рисунок.",
    "Если никто не откроет, оставьте, пожалуйста, коробку у соседей из квартиры 12.",
    "Пользуемся каждый день уже три месяца — ручка держится как новая.",
    "За свои деньги отличная вещь, только цвет чуть темнее, чем на фото.",
)

CHINESE = (
    "包裹比预计早到了两天，里面的东西都完好无损。",
    "小狗一开始不理这个新窝，现在整天趴在里面不肯出来。",
    "标签上写着“可以机洗”，可是用40度的水洗完就缩水了。",
    "我买的M码不合适，换货的运费是商家出的。",
    "连过滤器一起，装好鱼缸大概花了一个半小时。",
    "还会再买吗？应该会，不过五月以后价格涨了不少。",
    "说明书简单明了，每个步骤都配有图片。",
    "如果家里没人，请把箱子放在3号楼的快递柜里。",
    "每天都用，三个月过去了，把手还是很结实。",
    "性价比很高，就是颜色比照片上稍微深一点👍",
)
